import { expect, it, onTestFinished, vi } from 'vitest';

it('a text is not measured with a polyfill of Buffer, which is slow', async () => {
  const byteLength = vi.fn((text: string) => text.length);
  onTestFinished(() => void vi.unstubAllGlobals());
  vi.stubGlobal('Buffer', Object.assign(Object.create(Buffer) as object, { byteLength }));
  vi.resetModules();
  const loaded = await import('../../adapters/codec/values.js');
  expect(loaded.sizeOfValue('abc')).toBe(3);
  expect(byteLength).not.toHaveBeenCalledWith('abc');
});
