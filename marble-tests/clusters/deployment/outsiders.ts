/** A `client` and an observer, outside of the cluster. */
import { interval, Subscription } from 'rxjs';
import { WebSocket } from 'ws';
import { client, observe } from '../../../adapters/node/reducer/client.js';
import type { Cluster } from './cluster.js';
import type { State } from './program.js';
import { codeOf } from './program.js';

/** Runs both, and the recipes, during `fault`. In the end the observer must be up to date. */
export async function withOutsiders(cluster: Cluster, fault: () => Promise<void>): Promise<void> {
  const urls = cluster.shuffled().map(({ address }) => address);
  const { program } = cluster;
  const histories = new Set([program.operations]);
  const { dispatch, close } = client(urls, { webSocket: WebSocket });
  const { state$ } = observe(urls, { ...codeOf(cluster.any().version), webSocket: WebSocket });
  const sending = new Subscription(close);
  sending.add(
    interval(150).subscribe(() => {
      if (cluster.hasClients) void program.write({ id: 'client', dispatch });
    }),
  );
  // A request has no place in the checks of another history.
  const branching = cluster.branched$.subscribe(() => {
    sending.unsubscribe();
    histories.add(cluster.program.operations);
  });
  let seen: State | null = null;
  const observing = state$.subscribe((state) => {
    seen = state;
    cluster.hold(
      [...histories].some((each) => each.has(state)),
      'an observer has a state that never existed',
    );
  });
  cluster.hasRecipes = true;
  await cluster.wait(cluster.random.between(300, 1500));
  await fault();
  await cluster.recover();
  const { operations } = cluster.program;
  const { applied } = operations;
  if (cluster.members.some(({ address }) => urls.includes(address))) {
    await cluster.until(
      'the observer catches up',
      () => seen !== null && seen.count > applied && operations.has(seen),
    );
  }
  cluster.hasRecipes = false;
  for (const each of [sending, branching, observing]) each.unsubscribe();
}
