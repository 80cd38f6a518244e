/** The page: applies the feed to its own copy of the state, and posts to the node that it follows. */
import { auditTime, exhaustMap, filter, fromEvent, retry, scan, tap } from 'rxjs';
import { webSocket } from 'rxjs/webSocket';
import { feedUrl, followFeed, type Frame } from './feed.js';
import { initialState, reducerOf, type State } from './model.js';

const element = (id: string): HTMLElement => document.getElementById(id) as HTMLElement;
const input = element('text') as HTMLInputElement;
const reducer = reducerOf(2);
let nodeUrl = location.origin;

function showBanner(tone: 'live' | 'reconnecting', text: string): void {
  element('banner').dataset['tone'] = tone;
  if (element('banner').textContent !== text) element('banner').textContent = text;
}

function showState({ count, latest }: State): void {
  element('count').textContent = `${count} ${count === 1 ? 'post' : 'posts'} so far`;
  const items = latest.map(({ number, text }) =>
    Object.assign(document.createElement('li'), { value: number, textContent: text }),
  );
  element('posts').replaceChildren(...items);
}

let markers = 0;
followFeed([location.origin], (url, after) =>
  webSocket<Frame>(feedUrl(url, after)).pipe(
    tap({
      finalize: () => showBanner('reconnecting', 'Reconnecting: the posts may be out of date'),
    }),
  ),
)
  .pipe(
    tap((frame) => {
      if ('state' in frame) element('markers').textContent = String((markers += 1));
      if ('cursor' in frame) return;
      nodeUrl = frame.url;
      showBanner('live', `Live from node ${frame.node}`);
    }),
    filter((frame) => 'cursor' in frame),
    scan(
      (state, change) => ('state' in change ? change.state : reducer(state, change.command).state),
      initialState,
    ),
    // After a command that this page is too old for, begin again with a marker.
    retry({ delay: 250 }),
    auditTime(50),
  )
  .subscribe(showState);

async function post(text: string): Promise<string> {
  const signal = AbortSignal.timeout(15_000);
  const response = await fetch(`${nodeUrl}/posts`, { method: 'POST', body: text, signal });
  if (response.status === 500) throw new Error('the outcome is unknown');
  if (!response.ok) return `Not posted: ${await response.text()}`;
  if (input.value === text) input.value = '';
  return '';
}

const noAnswer = 'No answer. Look whether your post appears before you send it again.';
fromEvent(element('form'), 'submit')
  .pipe(
    tap((event) => event.preventDefault()),
    // A click is ignored while a post is on its way.
    exhaustMap(() => post(input.value).catch(() => noAnswer)),
  )
  .subscribe((problem) => (element('problem').textContent = problem));
