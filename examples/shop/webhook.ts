/** The checkout's webhook. Mount it before `express.json()`: the signature needs the raw body. */
import express from 'express';
import type { AppNode } from 'rxraft/app/node';
import type { shop } from './checkout.js';
import { verifiedPayment } from './your-code.js';

export const webhook = (node: AppNode<typeof shop>): express.Router =>
  express.Router().post('/webhook', express.raw({ type: '*/*' }), async (request, response) => {
    const payment = verifiedPayment(request.body, request.headers);
    // If this fails, Express 5 answers 500, and the provider repeats the webhook.
    if (payment) await node.command.received(payment);
    response.sendStatus(200);
  });
