/** Shows how far a long command is. */

/** Rewrites one line on a terminal, and otherwise prints one every few seconds. */
export async function withProgress<T>(
  work: Promise<T>,
  text: () => string,
  isInPlace: boolean,
): Promise<T> {
  const { stderr } = process;
  const clear = '\r\u001b[K';
  // The cursor returns, so that another message overwrites the line.
  const show = (): boolean => stderr.write(isInPlace ? `${clear}${text()}\r` : `${text()}\n`);
  const timer = setInterval(show, isInPlace ? 200 : 5000);
  try {
    return await work;
  } finally {
    clearInterval(timer);
    if (isInPlace) stderr.write(clear);
  }
}
