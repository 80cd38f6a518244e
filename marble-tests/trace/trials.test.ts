/** Recordings and traces have the inputs and fields with which a leader marks what it has tried. */
import { describe, expect, it } from 'vitest';
import * as alphabet from '../../adapters/tools/testing/alphabet.js';
import { Recorder } from '../../adapters/trace/recorder.js';
import { replay, traceOfRecordings } from '../../adapters/trace/replay.js';
import type { Input, RaftConfig } from '../../lib/index.js';

const { at, call, persisted, pristine, proposedAt, received, restarted, timedOut } = alphabet;
const { trialsBegun } = alphabet;

describe.each([0, 1000])('with delayMs %i', (delayMs) => {
  function record(config: RaftConfig<string, string>, inputs: readonly Input<string, string>[]) {
    let text = '';
    const recorder = new Recorder({ write: (line) => (text += `${line}\n`), delayMs });
    const node = recorder.create(config);
    try {
      for (const input of inputs) {
        node.handle(input);
        node.take();
      }
    } catch {
      // The recording has the error.
    }
    recorder.flush();
    const turns = [...replay([text])];
    expect(turns.filter(({ isDifferent }) => isDifferent)).toEqual([]);
    return { text, turns, last: turns.at(-1) };
  }

  it('a leader refuses the same trials again', () => {
    const { turns, last } = record(pristine(['a']), [
      ...[trialsBegun(), timedOut, persisted(1), persisted(2)],
      proposedAt(1, { position: at(1, 3) }, 'x'),
      proposedAt(2, { position: at(1, 3) }, 'at a taken place'),
      proposedAt(3, { position: at(1, 4), follows: 2 }, 'after a refused one'),
      proposedAt(4, { position: at(1, 4), follows: 1 }, 'y'),
    ]);
    const answers = turns.flatMap(({ actions }) => actions).filter((each) => 'proposal' in each);
    const changed = { reason: 'logChanged' };
    expect(answers).toMatchObject([{ type: 'accepted' }, changed, changed, { type: 'accepted' }]);
    expect(last?.node.recovered.triedAfter).toBe(0);
  });

  it('a follower saves the same triedAfter, and ends at the same initialDigest', () => {
    const heartbeat = (initialDigest: number) =>
      received(call('b', 2, { prev: at(2, 2), triedAfter: 1, initialDigest }));
    const inputs = [trialsBegun(2 ** 32 - 1), heartbeat(2 ** 32 - 1), heartbeat(0)];
    const { text, last } = record(restarted([1, 2]), inputs);
    expect(last?.node.triedAfter).toBe(1);
    expect(last?.error).toContain('differs from that of its leader b');
    expect(traceOfRecordings([text]).join()).toContain('"triedAfter":1,"initialDigest":0');
  });
});
