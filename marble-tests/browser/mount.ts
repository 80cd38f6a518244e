/** Renders a hook under StrictMode, for tests that run within a page. */
import type { ReactNode } from 'react';
import { act, Activity, Component, createElement, StrictMode, Suspense } from 'react';
import { createRoot } from 'react-dom/client';
import type { Observable } from 'rxjs';
import { Subject, tap } from 'rxjs';
import { onTestFinished, vi } from 'vitest';
import { apiOf } from '../../adapters/data/app/client/api.js';
import { useRecovery } from '../../adapters/data/app/client/react.js';
import type { Refused } from '../../adapters/data/app/wire/errors.js';

vi.stubGlobal('IS_REACT_ACT_ENVIRONMENT', true);

export function mount<Input, Result>(useHook: (input: Input) => Result, first: NoInfer<Input>) {
  const root = createRoot(document.createElement('div'));
  const renders: Result[] = [];
  const Probe = ({ input }: { input: Input }): undefined => void renders.push(useHook(input));
  const render = (input: Input, mode: 'visible' | 'hidden' = 'visible'): void => {
    const children: ReactNode = createElement(Probe, { input });
    act(() =>
      root.render(createElement(StrictMode, null, createElement(Activity, { mode, children }))),
    );
  };
  render(first);
  return {
    render,
    renders,
    last: () => renders.at(-1) as Result,
    unmount: () => act(() => root.unmount()),
  };
}

/** The query `count` of an api, with a Subject for each input. An error replaces it. */
export function fakeApi() {
  const sources = new Map<unknown, Subject<number>>();
  const source = (input: unknown): Subject<number> => {
    if (!sources.has(input)) sources.set(input, new Subject());
    return sources.get(input) as Subject<number>;
  };
  const api = apiOf({
    command: () => Promise.resolve(),
    query: (_, input) => source(input).pipe(tap({ error: () => sources.delete(input) })),
  });
  const { count } = api.query as { count: (input: unknown) => Observable<number> };
  return { query: count, source };
}

export function useFakeTimers(): void {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
}

/** Advances the fake timers, and renders between the steps. */
export async function pass(ms: number): Promise<void> {
  for (let passed = 0; passed < ms; passed += 100)
    await act(async () => vi.advanceTimersByTime(100));
}

function Failed({ error, reset }: { error: Refused; reset: () => void }): ReactNode {
  useRecovery(error, reset);
  return error.code;
}

/** Shows `loading`, or the code of an error. */
export class Boundary extends Component<{ children?: ReactNode }, { error: Refused | null }> {
  override state: { error: Refused | null } = { error: null };

  static getDerivedStateFromError(error: Refused): { error: Refused } {
    return { error };
  }

  override render(): ReactNode {
    const { error } = this.state;
    return error === null
      ? createElement(Suspense, { fallback: 'loading' }, this.props.children)
      : createElement(Failed, { error, reset: () => this.setState({ error: null }) });
  }
}
