/** The rules. The state has a quarter of the board, and the page mirrors it. */

export const colors = ['blank', 'coral', 'amber', 'green', 'blue', 'violet'];

/** The tiles in each row and column of the quarter. */
export const size = 6;

export interface Mosaic {
  readonly tiles: readonly string[];
  readonly moves: number;
}

export interface Move {
  readonly tile: number;
  readonly color: string;
}

export const initialState: Mosaic = { tiles: Array<string>(size * size).fill('blank'), moves: 0 };

/** The result is the number of the move. A throw rejects the move, and keeps the state. */
export function reducer(mosaic: Mosaic, { tile, color }: Move): { state: Mosaic; result: number } {
  if (mosaic.tiles[tile] === color) throw new Error(`this tile is ${color} already`);
  const tiles = mosaic.tiles.map((old, at) => (at === tile ? color : old));
  const moves = mosaic.moves + 1;
  return { state: { tiles, moves }, result: moves };
}
