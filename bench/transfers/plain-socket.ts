/** Both ends of a WebSocket with JSON frames, for the contenders that are not apps. */
import { once } from 'node:events';
import { WebSocket, WebSocketServer } from 'ws';
import type { Bank } from './bank.js';
import { Transfer } from './bank.js';

export interface Page {
  readonly command: Bank;
  close(): void;
}

/** A failed command ends the process. */
export function serveBank(bank: Bank, port: number): void {
  new WebSocketServer({ host: '127.0.0.1', port }).on('connection', (socket, request) => {
    socket.on('message', (data: Buffer) => {
      const { id, name, input } = JSON.parse(data.toString()) as Record<string, unknown>;
      const result =
        name === 'transfer' ? bank.transfer(Transfer.parse(input)) : bank.balances(Number(input));
      void result.then((value) => {
        // The answers of a batch share one system call.
        request.socket.cork();
        process.nextTick(() => request.socket.uncork());
        socket.send(JSON.stringify({ id, type: 'result', value }));
      });
    });
  });
}

export async function plainPage(url: string): Promise<Page> {
  const socket = new WebSocket(url);
  const pending = new Map<number, (value: never) => void>();
  let lastId = 0;
  socket.on('message', (data: Buffer) => {
    const { id, value } = JSON.parse(data.toString()) as { id: number; value: never };
    pending.get(id)?.(value);
    pending.delete(id);
  });
  await once(socket, 'open');
  const caller =
    (name: keyof Bank) =>
    (input: unknown): Promise<never> =>
      new Promise((resolve) => {
        pending.set((lastId += 1), resolve);
        socket.send(JSON.stringify({ id: lastId, type: 'command', name, input }));
      });
  return {
    command: { transfer: caller('transfer'), balances: caller('balances') },
    close: () => socket.terminate(),
  };
}
