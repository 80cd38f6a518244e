/** The turns of conflicting transactions, in virtual time. One character stands for 100 ms. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { TurnQueue, Turns } from '../../../adapters/data/app/auth/turns.js';

const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

function start() {
  vi.useFakeTimers({ now: 0 });
  onTestFinished(() => void vi.useRealTimers());
  const leader = new TurnQueue();
  const starts = Array<string>(12).fill('-');
  const node = (
    ask: ConstructorParameters<typeof Turns>[0] = async (ticket) => leader.ask(ticket, Date.now()),
  ) => {
    const turns = new Turns(ask);
    return (name: string, subject = 'team', work = () => sleep(200)) =>
      turns.run(subject, 500, () => {
        starts[Math.floor(Date.now() / 100)] = name;
        return work();
      });
  };
  const diagram = () => vi.runAllTimersAsync().then(() => starts.join(''));
  return { leader, node, diagram };
}

it('gives the turn to each node in order', async () => {
  const { node, diagram } = start();
  const [a, b, c] = [node(), node(), node()];
  void Promise.all([a('a'), a('a'), a('a'), b('b'), b('b'), c('c')]);
  expect(await diagram()).toBe('a-b-c-a-b-a-');
});

it('ends a turn that waits for a nested one, and holds up no other subject', async () => {
  const { node, diagram } = start();
  const a = node();
  void a('o', 'team', () => a('n'));
  void sleep(100).then(() => a('u', 'other team'));
  expect(await diagram()).toBe('ou---n------');
});

it('ends the turn of a node that has crashed', async () => {
  const { leader, node, diagram } = start();
  leader.ask({ id: 'lost', subject: 'team', keepMs: 500 }, 0);
  void node()('a');
  expect(await diagram()).toBe('-----a------');
});

it('takes turns on the node if the leader gives none, also after a failure', async () => {
  const { node, diagram } = start();
  const a = node(() => Promise.reject(new Error('no such command')));
  const fail = () => sleep(100).then(() => Promise.reject(new Error('refused')));
  void Promise.allSettled([a('a', 'team', fail), a('b'), a('c')]);
  expect(await diagram()).toBe('ab-c--------');
});
