/** Shows the frames of a page to a check, before the page gets them. */
import { WebSocket } from 'ws';
import type { ClientFrame, ServerFrame } from '../../../adapters/data/app/wire/frames.js';

export interface Tap {
  onSent(frame: ClientFrame): void;
  onStep(frames: readonly ServerFrame[]): void;
}

/** Calls `newTap` for each connection. */
export function tappedSocket(newTap: (url: string) => Tap): new (url: string) => WebSocket {
  return class extends WebSocket {
    private readonly tap: Tap;

    constructor(url: string) {
      super(url);
      this.tap = newTap(url);
      const parts: string[] = [];
      const step: ServerFrame[] = [];
      this.on('message', (data: Buffer) => {
        const text = data.toString();
        parts.push(text.replace(/^[+=]/, ''));
        if (text.startsWith('+')) return;
        const frame = JSON.parse(parts.splice(0).join('')) as ServerFrame;
        if (frame.id === null || this.readyState !== WebSocket.OPEN) return;
        step.push(frame);
        if (!frame.more) this.tap.onStep(step.splice(0));
      });
    }

    override send(text: string): void {
      this.tap.onSent(JSON.parse(text) as ClientFrame);
      super.send(text);
    }
  };
}
