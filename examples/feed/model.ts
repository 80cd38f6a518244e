/** The state and its reducer. The nodes and the page both run it. */
export interface Post {
  readonly number: number;
  readonly text: string;
}

export interface State {
  readonly count: number;
  /** The newest 20 posts. Clients get all others as commands, so the state stays small. */
  readonly latest: readonly Post[];
}

export type Command = { readonly type: 'post'; readonly text: string } | { readonly type: 'clear' };

export const initialState: State = { count: 0, latest: [] };

export const maxPostBytes = 200;

/** Release 2 adds the command `clear`. The example contains both releases, to show a deploy. */
export function reducerOf(release: number) {
  return (state: State, command: Command): { state: State; result: number } => {
    if (command.type === 'post') {
      const post = { number: state.count + 1, text: command.text };
      const latest = [post, ...state.latest.slice(0, 19)];
      return { state: { count: post.number, latest }, result: post.number };
    }
    if (command.type === 'clear' && release >= 2) {
      return { state: { ...state, latest: [] }, result: state.latest.length };
    }
    throw new Error(`release ${release} does not know the command ${command.type}`);
  };
}

export function rulesOf(release: number) {
  const first = { initialState, reducer: reducerOf(1) };
  return release < 2 ? first : { initialState, reducer: reducerOf(2), version: 2, previous: first };
}
