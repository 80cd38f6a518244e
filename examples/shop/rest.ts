/**
 * A REST route behind nginx.conf. For at least an hour, a post with the same `Idempotency-Key` gets
 * the first result on any node. After 502, 503, 504 or no answer, the partner repeats the post with
 * the same key. Another try after 409, 422 or 500, or a smaller order after 429, needs a new key.
 */
import express from 'express';
import { AppError, Refused } from 'rxraft/app';
import type { AppNode } from 'rxraft/app/node';
import { partnerOf, type shop } from './your-code.js';

const statuses: Record<string, number> = {
  'rxraft/invalid': 422,
  'rxraft/limit': 429,
  'rxraft/unavailable': 503,
};

export const rest = (node: AppNode<typeof shop>): express.Router =>
  express.Router().post('/orders', express.json(), async (request, response) => {
    const gone = new AbortController();
    response.on('close', () => gone.abort());
    const partner = partnerOf(request.get('Authorization'));
    if (partner === null) return void response.sendStatus(401);
    const { command } = node.as(partner, {
      signal: gone.signal,
      requestId: request.get('Idempotency-Key'),
    });
    try {
      // The command checks its input.
      response.status(201).json(await command.order(request.body as { cents: number }));
    } catch (error) {
      if (!(error instanceof AppError)) throw error;
      const { code, outcome, issues } = error; // its message may name your nodes
      const status =
        outcome === 'unknown' ? 504 : error instanceof Refused ? 409 : (statuses[code] ?? 500);
      if (status >= 503) response.set('Retry-After', '5');
      response.status(status).json({ code, outcome, issues });
    }
  });
