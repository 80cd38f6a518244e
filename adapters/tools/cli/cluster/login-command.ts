/** The command `login`: a link with which a browser may use the dashboard. */
import { request } from 'node:https';
import type { Command } from 'commander';
import { firstValueFrom, Observable, timeout } from 'rxjs';
import * as v from 'valibot';
import { errorMessage } from '../../../errors.js';
import type { DialTls } from '../../../network/websocket/internal.js';
import { distantConnectMs, loginPath } from '../../../node/server/internal.js';
import type { ClientFlags } from '../shell/client-commands.js';
import { client, tlsOf } from '../shell/client-commands.js';
import { InputError, UsageError } from '../shell/input.js';
import { announceWait } from '../shell/output.js';

const answerSchema = v.partial(
  v.object({ path: v.string(), error: v.object({ message: v.string() }) }),
);

export function addLoginCommand(program: Command): void {
  client(program, 'login', 'Print a link that opens the dashboard in a browser, with your rights.')
    .summary('Print a link that opens the dashboard in a browser.')
    .action(async (flags: ClientFlags) => {
      const tls = tlsOf(flags);
      if (tls === undefined) {
        throw new UsageError('--certs: only a cluster with certificates needs a login');
      }
      const endWait = announceWait('Waiting for a node to answer.');
      const link = await firstLink(flags, tls).finally(endWait);
      process.stdout.write(
        `${link}\n\nIt works once, within 5 minutes.\nThe browser warns of an unknown authority, ` +
          `unless it trusts ca.pem.\n`,
      );
    });
}

/** Asks one node after the other. */
async function firstLink({ nodes, timeout: seconds }: ClientFlags, tls: DialTls): Promise<string> {
  const failures: string[] = [];
  for (const address of nodes) {
    const mayBeHung = failures.length < nodes.length >> 1;
    const limitMs = Math.min(mayBeHung ? 1500 : distantConnectMs, seconds * 1000);
    const answer$ = linkOf(address, tls).pipe(timeout(limitMs));
    try {
      return await firstValueFrom(answer$);
    } catch (error) {
      failures.push(`${address}: ${errorMessage(error)}`);
    }
  }
  throw new InputError(`no node made a link. ${failures.join('; ')}`);
}

/** A node sends JSON. A proxy may send any text. */
function fieldsOf(body: string): v.InferOutput<typeof answerSchema> {
  try {
    return v.parse(answerSchema, JSON.parse(body));
  } catch {
    return {};
  }
}

function linkOf(address: string, tls: DialTls): Observable<string> {
  return new Observable((subscriber) => {
    const fail = (error: unknown): void => subscriber.error(error);
    const url = `https://${address}`;
    const asking = request(
      `${url}${loginPath}`,
      { ...tls, method: 'POST', agent: false },
      (reply) => {
        let body = '';
        reply.setEncoding('utf8').on('data', (text: string) => (body += text));
        reply.on('error', fail).on('end', () => {
          const { path, error } = fieldsOf(body);
          if (path !== undefined) subscriber.next(`${url}${path}`);
          else
            fail(
              new Error(error?.message ?? `no link in the answer (HTTP ${reply.statusCode ?? 0})`),
            );
        });
      },
    );
    asking.on('error', fail).end();
    return () => asking.destroy();
  });
}
