/** The page: applies the feed to its own copy of the state, and sends posts to the leader. */
import { auditTime, filter, retry, scan, tap } from 'rxjs';
import { webSocket } from 'rxjs/webSocket';
import { feedUrl, followFeed, type Frame } from './feed.js';
import { initialState, reducerOf, type State } from './model.js';

const element = (id: string): HTMLElement => document.getElementById(id) as HTMLElement;
const input = element('text') as HTMLInputElement;
const reducer = reducerOf(2);
let leader = location.origin;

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
      leader = frame.leader;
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
  const response = await fetch(`${leader}/posts`, { method: 'POST', body: text });
  if (response.status === 500) throw new Error('the outcome is unknown');
  if (!response.ok) return `Not posted: ${await response.text()}`;
  if (input.value === text) input.value = '';
  return '';
}

element('form').addEventListener('submit', (event) => {
  event.preventDefault();
  void post(input.value)
    .catch(() => 'No answer. Look whether your post appears before you send it again.')
    .then((problem) => (element('problem').textContent = problem));
});
