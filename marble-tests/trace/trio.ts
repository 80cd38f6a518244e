/** Three traced nodes whose messages and disks are driven by the test. */
import { Subject, VirtualTimeScheduler } from 'rxjs';
import { traced } from '../../adapters/trace/trace.js';
import type { Action, Input, Message } from '../../lib/index.js';
import { raft } from '../../lib/index.js';

type TrioInput = Input<string, string>;

const voters = ['a', 'b', 'c'];

/** Each node handles in one turn the inputs of one `feed`. */
export class Trio {
  readonly lines: string[] = [];
  private readonly sent: { readonly to: readonly string[]; readonly message: Message<string> }[] =
    [];
  private readonly inputs = new Map<string, Subject<TrioInput>>();
  private readonly time = new VirtualTimeScheduler();
  private readonly written = new Map<string, number>();

  constructor() {
    for (const id of voters) {
      const input$ = new Subject<TrioInput>();
      this.inputs.set(id, input$);
      const config = { id, initialVoters: voters };
      const write = (line: string): number => this.lines.push(line);
      const core = traced(raft<string, string>(config, this.time), { ...config, write });
      input$.pipe(core).subscribe((action) => this.onAction(id, action));
    }
    this.time.flush();
    for (const id of voters) this.persisted(id);
  }

  private onAction(id: string, action: Action<string, string>): void {
    if (action.type === 'persist') this.written.set(id, action.sequence);
    if (action.type === 'sendMessage') this.sent.push({ ...action, to: [action.to] });
    if (action.type === 'broadcastMessage') this.sent.push(action);
  }

  /** In one turn. */
  feed(id: string, ...inputs: readonly TrioInput[]): void {
    for (const input of inputs) this.inputs.get(id)?.next(input);
    this.time.flush();
  }

  persisted(id: string): void {
    this.feed(id, { type: 'persisted', sequence: this.written.get(id) ?? 0 });
  }

  /** What one has sent to another last. */
  from(id: string, to: string): TrioInput {
    const last = this.sent.filter((each) => each.message.from === id && each.to.includes(to));
    const message = last.at(-1)?.message;
    if (message === undefined) throw new Error(`${id} has sent nothing to ${to}`);
    return { type: 'received', message };
  }

  campaign(id: string, voter: string): void {
    this.feed(id, { type: 'minimumElapsed' }, { type: 'timedOut' });
    this.feed(voter, { type: 'minimumElapsed' }, this.from(id, voter));
    this.feed(id, this.from(voter, id));
    this.persisted(id);
  }
}
