/** Which clients of a relay get the frame of a node. */
import { VirtualTimeScheduler } from 'rxjs';
import { expect, it } from 'vitest';
import { encodeText, piecesOf } from '../../adapters/network/channel/text-frames.js';
import { TestRelay, until } from './clients.js';

const textsOf = (frame: unknown): string[] =>
  [...piecesOf(frame)].map((fields) => encodeText({ sender: 's', kind: 'piece', fields }));

const toB = { from: 'a', to: ['b'] };

/** Each client has said hello as the nodes in its name. The client `-` has sent nothing. */
async function roomOf(...names: string[]) {
  const scheduler = new VirtualTimeScheduler();
  const at = await TestRelay.start({ scheduler });
  const sender = await at.join();
  const others = await Promise.all(names.map(() => at.join()));
  const hellos = [sender, ...others].flatMap((client, index) =>
    (['a', ...names][index]?.match(/\w/g) ?? []).map((from) => ({ client, from })),
  );
  for (const { client, from } of hellos) client.send(textsOf({ from, to: [] }).join());
  await sender.received(hellos.length - 1);
  let count = 0;
  /** Sends the texts as the node a, and returns the clients that get them. */
  const receiversOf = async (texts: string[]): Promise<string> => {
    const [start, end] = [`start ${(count += 1)}`, `end ${count}`];
    for (const text of [start, ...texts, end]) sender.send(text);
    await until(() => others.every(({ frames }) => frames.includes(end)));
    const hasAll = others.map(({ frames }) => {
      return frames.slice(frames.indexOf(start) + 1, -1).join() === texts.join();
    });
    return names.filter((_, index) => hasAll[index]).join(' ');
  };
  return { scheduler, receiversOf };
}

it.each<[string, string[], string]>([
  ['a frame for one node', textsOf(toB), 'b'],
  ['a frame in the quotes of JSON', textsOf(toB).map((text) => JSON.stringify(text)), 'b'],
  ['a frame for two nodes, with a note', textsOf({ from: 'a', to: ['b', 'c', 'note'] }), 'b c'],
  ['a hello', textsOf({ from: 'a', to: [] }), 'b c d'],
  ['an announcement', textsOf({ from: 'a' }), 'b c d'],
  ['a frame of a second node of the sender', textsOf({ ...toB, from: 'e' }), 'b c d'],
  ['a frame in pieces', textsOf({ ...toB, bytes: new Uint8Array(13_000) }), 'b c d'],
  ['a frame that is cut', textsOf(toB).map((text) => text.slice(0, -4)), 'b c d'],
  ['a frame of another shape', textsOf({ from: 'a', to: 'b' }), 'b c d'],
])('passes on %s', async (_, texts, receivers) => {
  const { receiversOf } = await roomOf('b', 'c', 'd');
  expect(await receiversOf(texts)).toBe(receivers);
});

it("skips no client with the sender's id, with two ids, or with none", async () => {
  const { receiversOf } = await roomOf('a', 'b', 'c', 'de', '-');
  expect(await receiversOf(textsOf(toB))).toBe('a b de -');
});

it('passes a frame to all after 250 ms, so that they see its sender online', async () => {
  const { scheduler, receiversOf } = await roomOf('b', 'c');
  const receivers: string[] = [];
  for (const frame of [249, 250, 499, 500]) {
    scheduler.frame = frame;
    receivers.push(await receiversOf(textsOf(toB)));
  }
  expect(receivers).toEqual(['b', 'b c', 'b', 'b c']);
});
