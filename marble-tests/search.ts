/** What differs between the gate and the campaign: the seed, and the size of a search. */
/// <reference types="vite/types/importMeta.d.ts" />

// A page has no `process`. It gets the seed from vitest.config.ts.
const { env } =
  typeof process === 'undefined' ? { env: import.meta.env as NodeJS.ProcessEnv } : process;

const range = env['RXRAFT_SEEDS'] ?? env['RXRAFT_SEED'] ?? '1';
const [first = 1, last = first] = range.split('-').map(Number);
if (!/^\d+(-\d+)?$/.test(range) || last < first) {
  throw new Error(`"${range}" is no seed: set RXRAFT_SEED=7, or RXRAFT_SEEDS=1-100`);
}

export const seed = first;

/** Simulated deployments take a whole range. */
export const seeds = Array.from({ length: last - first + 1 }, (_, at) => first + at);

export const isCampaign = env['RXRAFT_CAMPAIGN'] === '1';

/** A number of runs, or a size: `sized({ gate: 100, campaign: 5000 })`. */
export const sized = <T>(sizes: { readonly gate: T; readonly campaign: T }): T =>
  isCampaign ? sizes.campaign : sizes.gate;

/** Rows of a table that only the campaign runs, because they are slow and like other rows. */
export const inCampaign = <Row>(...rows: Row[]): Row[] => (isCampaign ? rows : []);

/** With `RXRAFT_SHARE=2/8`, every eighth row from the second on. It keeps jobs short. */
export function shareOf<Row>(rows: readonly Row[]): Row[] {
  const [share = 1, shares = 1] = env['RXRAFT_SHARE']?.split('/').map(Number) ?? [];
  return rows.filter((_, at) => at % shares === share - 1);
}
