const range = process.env['RXRAFT_SEEDS'] ?? process.env['RXRAFT_SEED'];
const [first = 1, last = first] = range?.split('-').map(Number) ?? [];

export const seeds = Array.from({ length: last - first + 1 }, (_, at) => first + at);
