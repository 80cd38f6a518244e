/** Cuts long frames, so that both ends of a slow link see progress. */

/** A link of 16 kbit/s carries this much ASCII between two checks of a page. */
const partLength = 4096;

/** A page gets only whole messages. Each part begins with `+`, and the last one with `=`. */
export function partsOf(frame: string): string | string[] {
  if (frame.length <= partLength) return frame;
  return piecesOf(frame, partLength).map(
    (piece, at, { length }) => (at < length - 1 ? '+' : '=') + piece,
  );
}

/** Keeps surrogate pairs together, because each piece is encoded on its own. */
export function piecesOf(text: string, length: number): string[] {
  const pieces: string[] = [];
  for (let start = 0; start < text.length;) {
    const isInPair = (text.codePointAt(start + length - 1) ?? 0) > 0xffff;
    pieces.push(text.slice(start, (start += length + Number(isInPair))));
  }
  return pieces;
}
