/** An extension of msgpackr holds for the whole process, and can replace its own encodings. */
import { pack } from './message-pack.js';

let hasWarned = false;

/** Call it when a store or a network starts. It warns once in a process. */
export function warnOfExtensions(): void {
  if (hasWarned || packsAsUsual()) return;
  hasWarned = true;
  console.warn(
    'rxraft: the program has added an extension for Date, Buffer or Uint8Array to msgpackr. It ' +
      "also changes what rxraft writes, and a node can't read that. Convert those values in your " +
      'codec instead',
  );
}

function packsAsUsual(): boolean {
  try {
    // On Node, the bytes of null are a Buffer.
    const bytes = pack([new Date(0), new Uint8Array(), pack(null)]);
    return bytes.join() === '147,214,255,0,0,0,0,196,0,196,1,192';
  } catch {
    return false;
  }
}
