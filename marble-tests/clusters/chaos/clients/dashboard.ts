/** The key-value form of the dashboard, which sends requests to the leader that it knows. */
import { firstValueFrom } from 'rxjs';
import type * as Form from '../../../../adapters/node/server/dashboard/page/requests.js';
import type { DashboardPage } from '../dashboard-page.js';
import type {
  ClientRequest,
  ClientConnection,
  ClientOptions,
  Outcome,
  ClientInterface,
} from './client-interface.js';
import { NodeRotation } from './client-interface.js';

/** Opens a page from a node; null: the node is not reachable. */
export type OpenPage = (address: string) => Promise<DashboardPage | null>;

export const dashboardForm = (openPage: OpenPage): ClientInterface => ({
  name: 'page',
  sequences: 2,
  maxConcurrent: 2,
  maxPauseMs: 60,
  onlyPutAndGet: true,
  open: (options) => new DashboardConnection(options, openPage),
});

/** A page without an answer for so long is loaded again. */
const reloadMs = 5000;

class DashboardConnection implements ClientConnection {
  private readonly nodes: NodeRotation;
  private page: Promise<DashboardPage | null> | null = null;
  private answeredAt = 0;

  constructor(
    options: ClientOptions,
    private readonly openPage: OpenPage,
  ) {
    this.nodes = new NodeRotation(options);
  }

  async send(request: ClientRequest): Promise<Outcome | null> {
    const loading = (this.page ??= this.load());
    const page = await loading;
    if (this.page !== loading) return null;
    const answer = page && (await firstValueFrom(page.requests.request(requestOf(request))));
    if (answer !== null && answer.node !== '') {
      this.answeredAt = performance.now();
      return outcomeOf(request, answer);
    }
    const mustReload = page === null || performance.now() - this.answeredAt > reloadMs;
    if (mustReload && this.page === loading) this.disconnect();
    return null;
  }

  disconnect(): void {
    void this.page?.then((page) => page?.close());
    this.page = null;
  }

  private load(): Promise<DashboardPage | null> {
    this.answeredAt = performance.now();
    return this.openPage(this.nodes.next());
  }
}

function requestOf({
  op,
  key,
  value,
}: ClientRequest): Parameters<DashboardPage['requests']['request']>[0] {
  return op === 'put' ? { type: 'put', key, value: value ?? '' } : { type: 'get', key };
}

function outcomeOf({ op }: ClientRequest, { outcome, text }: Form.Outcome): Outcome {
  if (outcome === 'unknown') return { outcome };
  if (outcome === 'refused') return { outcome: 'fail' };
  if (op === 'put' && outcome === 'done') return { outcome: 'ok' };
  if (op === 'get' && outcome === 'value') return { outcome: 'ok', result: text };
  if (op === 'get' && outcome === 'missing') return { outcome: 'ok', result: null };
  throw new Error(`unexpected answer to a ${op}: ${outcome}`);
}
