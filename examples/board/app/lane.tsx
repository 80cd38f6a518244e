/** One column, with cards that are dragged. */
import type { DragEvent, ReactNode } from 'react';
import { useState } from 'react';
import { Link } from 'react-router';
import type { CardView, Column } from '../shared.js';
import { api } from './api.js';
import { colorOf, Entry, Form } from './parts.js';

export interface CardsProps {
  board: string;
  cards: CardView[];
  mayEdit: boolean;
  move: (id: string, column: Column, before: string | null) => void;
}

interface Props extends CardsProps {
  column: Column;
  openId: string | undefined;
  search: (text: string) => void;
}

/** The first card whose middle is below the pointer. */
function cardBelow({ currentTarget, clientY }: DragEvent): string | null {
  const card = Array.from(currentTarget.querySelectorAll('article')).find((each) => {
    const { top, height } = each.getBoundingClientRect();
    return clientY < top + height / 2;
  });
  return card?.dataset['id'] ?? null;
}

export function Lane({ board, column, cards, mayEdit, openId, move, search }: Props): ReactNode {
  const [target, setTarget] = useState<{ before: string | null }>();

  function hover(event: DragEvent): void {
    if (!event.dataTransfer.types.includes('card')) return;
    event.preventDefault();
    setTarget({ before: cardBelow(event) });
  }

  function drop(event: DragEvent): void {
    const id = event.dataTransfer.getData('card');
    setTarget(undefined);
    if (id) move(id, column, cardBelow(event));
  }

  return (
    <section
      aria-label={column}
      data-target={target !== undefined}
      onDragEnter={hover}
      onDragOver={hover}
      onDragLeave={() => setTarget(undefined)}
      onDrop={drop}
    >
      <h2>
        {column} <span className="quiet">{cards.length}</span>
      </h2>
      {cards.map(({ id, title, tags }) => (
        <article
          key={id}
          data-id={id}
          data-target={target?.before === id}
          aria-current={id === openId}
          draggable={mayEdit}
          onDragStart={(event) => event.dataTransfer.setData('card', id)}
        >
          <Link id={id} to={`?card=${id}`} draggable={false}>
            {title}
          </Link>
          {tags.map((tag) => (
            <button
              key={tag}
              className="pill"
              style={colorOf(tag)}
              onClick={() => search(`#${tag}`)}
            >
              #{tag}
            </button>
          ))}
        </article>
      ))}
      {mayEdit && (
        <Form send={(field) => api.command.cards.add({ board, column, title: field('title') })}>
          <Entry label="Add a card" name="title" maxLength={120} />
        </Form>
      )}
    </section>
  );
}
