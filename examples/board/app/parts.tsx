/** Small components that several pages use. */
import type { ComponentProps, CSSProperties, ReactNode, SubmitEvent } from 'react';
import { useEffect, useState } from 'react';
import { Link } from 'react-router';
import type { AppError } from 'rxraft/app/client';
import { useCommand } from 'rxraft/react';

/** Gives equal texts the same color. */
export function colorOf(text: string): CSSProperties {
  const hue = Array.from(text).reduce((sum, letter) => (sum * 47 + letter.charCodeAt(0)) % 360, 0);
  return { background: `hsl(${hue} 75% 90%)`, color: `hsl(${hue} 70% 23%)` };
}

export function Problem({ error }: { error: Partial<AppError> | undefined }): ReactNode {
  return error && <p role="alert">{error.issues?.[0]?.message ?? error.message}</p>;
}

export function DeadEnd({ message }: { message: string }): ReactNode {
  return (
    <main className="narrow panel">
      <p role="alert">{message}</p>
      <Link to="/">Back to your boards</Link>
    </main>
  );
}

interface FormProps {
  send: (field: (name: string) => string) => Promise<unknown>;
  children: ReactNode;
}

/** Clears each `Entry` at once, so that the user can type on. After an error, the texts return. */
export function Form({ send, children }: FormProps): ReactNode {
  const { run, error } = useCommand(send);
  const [isHydrated, setHydrated] = useState(false);
  useEffect(() => setHydrated(true), []);

  function submit(event: SubmitEvent<HTMLFormElement>): void {
    event.preventDefault();
    const form = event.currentTarget;
    const data = new FormData(form);
    const field = (name: string): string => data.get(name) as string;
    const cleared = Array.from(form.querySelectorAll<HTMLInputElement>('[data-clear]'));
    for (const input of cleared) input.value = '';
    run(field).catch(() => cleared.forEach((input) => (input.value ||= field(input.name))));
  }

  return (
    <form onSubmit={submit} autoComplete="off">
      <fieldset disabled={!isHydrated}>{children}</fieldset>
      <Problem error={error} />
    </form>
  );
}

/** A required text that its form clears. */
export function Entry({ label, ...rest }: { label: string } & ComponentProps<'input'>): ReactNode {
  return <input aria-label={label} placeholder={label} required data-clear {...rest} />;
}

/** A button for a command, with its error. */
export function Action({
  run,
  ...rest
}: { run: () => Promise<unknown> } & ComponentProps<'button'>): ReactNode {
  const action = useCommand(run);
  return (
    <>
      <button disabled={action.isPending} onClick={() => void action.run()} {...rest} />
      <Problem error={action.error} />
    </>
  );
}
