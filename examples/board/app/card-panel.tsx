/** The open card. Its controls also move it, for keyboards and touch screens. */
import type { ReactNode } from 'react';
import { useNavigate } from 'react-router';
import type { CardView, Column } from '../shared.js';
import { columns } from '../shared.js';
import { api } from './api.js';
import type { CardsProps } from './lane.js';
import { Action, colorOf, Entry, Form } from './parts.js';

type Props = CardsProps & { card: CardView };

function Controls({ board, card, cards, move }: Props): ReactNode {
  const { id, column, title, tags } = card;
  const { edit, remove } = api.command.cards;
  const lane = cards.filter((each) => each.column === column);
  const at = lane.indexOf(card);
  return (
    <>
      <div className="row">
        <select
          className="grow"
          aria-label="Column"
          value={column}
          onChange={(event) => move(id, event.target.value as Column, null)}
        >
          {columns.map((each) => (
            <option key={each}>{each}</option>
          ))}
        </select>
        <button aria-label="Move up" onClick={() => move(id, column, lane[at - 1]?.id ?? id)}>
          ↑
        </button>
        <button aria-label="Move down" onClick={() => move(id, column, lane[at + 2]?.id ?? null)}>
          ↓
        </button>
        <Action run={async () => confirm(`Delete "${title}"?`) && remove({ board, id })}>
          Delete
        </Action>
      </div>
      <Form send={(field) => edit({ board, id, title: field('title') })}>
        <input name="title" aria-label="Title" defaultValue={title} maxLength={120} required />
        <button>Rename</button>
      </Form>
      <Form send={(field) => edit({ board, id, addTag: field('tag').replace(/^#/, '') })}>
        <Entry label="Add a tag" name="tag" maxLength={20} />
      </Form>
      <div className="row">
        {tags.map((tag) => (
          <Action
            key={tag}
            className="pill"
            style={colorOf(tag)}
            aria-label={`Remove the tag ${tag}`}
            run={() => edit({ board, id, removeTag: tag })}
          >
            {tag} ×
          </Action>
        ))}
      </div>
    </>
  );
}

export function CardPanel({ children, ...props }: Props & { children: ReactNode }): ReactNode {
  const navigate = useNavigate();
  function close(): void {
    document.getElementById(props.card.id)?.focus();
    void navigate({ search: '' });
  }
  return (
    <aside className="panel sheet" onKeyDown={({ key }) => key === 'Escape' && close()}>
      <div className="row">
        <h2 className="grow">{props.card.title}</h2>
        <button aria-label="Close" autoFocus onClick={close}>
          ×
        </button>
      </div>
      {props.mayEdit && <Controls {...props} />}
      {children}
    </aside>
  );
}
