/** The members of a board, who of them is online, and their digest. */
import type { ReactNode } from 'react';
import { useNavigate } from 'react-router';
import { useQuery } from 'rxraft/react';
import { api } from './api.js';
import { Action, colorOf, Entry, Form } from './parts.js';

interface Props {
  board: string;
  isOwner: boolean;
}

export function Online({ board }: { board: string }): ReactNode {
  useQuery(api.query.members.here, { board });
  const { value: members = [] } = useQuery(api.query.members.list, { board });
  return (
    <ul className="row" aria-label="Online">
      {members
        .filter(({ isOnline }) => isOnline)
        .map(({ id, name }) => (
          <li key={id} className="pill dot live" style={colorOf(name)}>
            {name}
          </li>
        ))}
    </ul>
  );
}

function Members({ board, isOwner }: Props): ReactNode {
  const { value: members = [] } = useQuery(api.query.members.list, { board });
  const { setRole, remove } = api.command.members;
  return members.map(({ id, name, role, isOnline }) => {
    const other = role === 'editor' ? 'reader' : 'editor';
    return (
      <div key={id} className="row">
        <span className={isOnline ? 'grow dot live' : 'grow dot'}>{name}</span>
        {isOwner && role !== 'owner' ? (
          <>
            <Action title={`Make ${name} ${other}`} run={() => setRole({ board, id, role: other })}>
              {role}
            </Action>
            <Action aria-label={`Remove ${name}`} run={() => remove({ board, id })}>
              ×
            </Action>
          </>
        ) : (
          <span className="quiet">{role}</span>
        )}
      </div>
    );
  });
}

function Invitations({ board }: { board: string }): ReactNode {
  const { value: invitations = [] } = useQuery(api.query.invitations.list, { board });
  const { send, revoke } = api.command.invitations;
  return (
    <>
      {invitations.map(({ email }) => (
        <div key={email} className="row quiet">
          <span className="grow">{email} is invited</span>
          <Action aria-label={`Revoke ${email}`} run={() => revoke({ board, email })}>
            ×
          </Action>
        </div>
      ))}
      <Form send={(field) => send({ board, email: field('email'), role: 'editor' })}>
        <Entry label="Email address" name="email" type="email" />
        <button className="primary">Invite</button>
      </Form>
    </>
  );
}

function Digest({ board, isOwner }: Props): ReactNode {
  const { value: lines = [] } = useQuery(api.query.digests.latest, { board });
  return (
    <>
      <h3>Daily digest</h3>
      <p className="quiet">At 8:00 in Berlin, members get the cards that have changed.</p>
      <ul aria-label="Last digest">
        {lines.map((line, at) => (
          <li key={at}>{line}</li>
        ))}
      </ul>
      {isOwner && <Action run={() => api.command.digests.sendNow({ board })}>Send it now</Action>}
    </>
  );
}

export function TeamPanel({ board, isOwner, me }: Props & { me: string }): ReactNode {
  const navigate = useNavigate();
  const exit = isOwner ? 'Delete this board' : 'Leave this board';
  async function leave(): Promise<void> {
    if (!confirm(`${exit}?`)) return;
    if (isOwner) await api.command.boards.remove({ board });
    else await api.command.members.remove({ board, id: me });
    await navigate('/');
  }
  return (
    <aside className="panel">
      <h2>Members</h2>
      <Members board={board} isOwner={isOwner} />
      {isOwner && <Invitations board={board} />}
      <Digest board={board} isOwner={isOwner} />
      <Action className="danger" run={leave}>
        {exit}
      </Action>
    </aside>
  );
}
