/** The openings that lock their place before they write, so that another may run beside them. */
export const lockingOpenings = new WeakSet<Promise<unknown>>();
