import type { Api } from 'rxraft/app/client';
import { optimistic } from 'rxraft/app/client';
import type { model } from '../model/index.js';

/** Shows a move at once. If the command is refused, the card returns. */
export function optimisticMove(api: Api<typeof model>): typeof api.command.cards.move {
  return optimistic(api.command.cards.move, (view, { board, id, column, before }) =>
    view.update(api.query.cards.list, { board }, (cards) => {
      const card = cards.find((each) => each.id === id);
      if (!card) return cards;
      const at = cards.findIndex((each) => each.id === before);
      cards.splice(at < 0 ? cards.length : at, 0, { ...card, column });
      return cards.filter((each) => each !== card);
    }),
  );
}
