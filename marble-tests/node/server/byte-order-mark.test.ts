/** Texts are decoded alike with and without the optional addon of msgpackr, as in a browser. */
import { execFileSync } from 'node:child_process';
import { buildSync } from 'esbuild';
import { expect, it } from 'vitest';

const texts = [0, 61, 62, 252, 300, 65_532, 70_000].map((length) => `\ufeff${'x'.repeat(length)}`);
const value = [...texts, '\ufeff'.repeat(30), { [String(texts[2])]: 'key' }];
const contents = `
  import { pack, unpack, unpackList } from './adapters/codec/message-pack.ts';
  const value = ${JSON.stringify(value)};
  const each = value.map((item) => unpack(pack(item), { depth: 1 }));
  console.log(JSON.stringify([each, unpackList(pack(value))]));
`;

it.each([false, true])('keeps a leading byte order mark (addon disabled: %s)', (isDisabled) => {
  const { outputFiles } = buildSync({
    stdin: { contents, resolveDir: '.' },
    bundle: true,
    packages: 'external',
    format: 'esm',
    write: false,
  });
  const output = execFileSync(process.execPath, ['--input-type=module'], {
    input: outputFiles[0]?.text,
    env: { MSGPACKR_NATIVE_ACCELERATION_DISABLED: String(isDisabled) },
  });
  expect(JSON.parse(String(output))).toEqual([value, value]);
});
