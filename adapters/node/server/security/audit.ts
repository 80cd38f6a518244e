/**
 * The audit log: a line of JSON for each change that a client has asked for, for each read of
 * secrets, and for each request that was refused because of missing rights. It has no values.
 */
import { createHash } from 'node:crypto';
import { ConfigError } from '../../../../lib/index.js';
import { errorMessage } from '../../../errors.js';
import type { NodeAnswer, NodeRequest } from '../../replica/protocol.js';
import { kindOf } from '../../replica/protocol.js';
import type { Identity } from '../../rpc/identity.js';
import type { Failure } from '../../rpc/protocol.js';
import { isFailure } from '../../rpc/protocol.js';
import type { TraceFile } from '../../../trace/file.js';
import { traceFile } from '../../../trace/file.js';
import { toJson } from '../../../codec/internal.js';
import type { Credential } from './rights.js';

/** Describes requests and results for the audit log, without values. */
export interface AuditLabels {
  /** What a command or query is about, such as `put color`. A list has a line for each item. */
  readonly request: (request: NodeRequest) => string | readonly string[];
  /** The outcome of a command, such as `conflict`. Default: `done`. */
  readonly result?: (result: Uint8Array) => string;
  /** Whether a read gets a line even if it is allowed. Default false. */
  readonly isSecret?: (request: NodeRequest) => boolean;
}

export interface AuditOptions {
  /** Lines are appended. The newest 256 MiB are kept, half of them in `<path>.1`. */
  readonly path: string;
  readonly describe: AuditLabels | undefined;
  readonly onEnded: (cause: Error) => void;
}

/** The longest description. Clients choose the names of nodes and keys. */
const maxLength = 2048;

/** The refusals of a client that are logged in a minute: it must not push out what others did. */
const maxRefusals = 100;

export class AuditLog {
  private readonly file: TraceFile;
  /** By client, the oldest first. The minute of a client begins with its first refusal. */
  private readonly refusals = new Map<string, { readonly endsAt: number; count: number }>();

  /** Throws a ConfigError. */
  constructor(private readonly options: AuditOptions) {
    try {
      this.file = traceFile(options);
    } catch (error) {
      throw new ConfigError('audit', errorMessage(error));
    }
  }

  record(who: Identity, request: NodeRequest, answer: NodeAnswer | Failure | null): void {
    const outcome = answer === null ? 'begun' : outcomeOf(answer, this.options.describe);
    const isAudited = kindOf(request).isAudited ?? this.options.describe?.isSecret?.(request);
    if (!isAudited && outcome !== 'forbidden') return;
    for (const what of [this.describe(request)].flat()) this.recordLine(who, what, outcome);
  }

  recordLine({ name, role, address: from }: Credential, what: string, outcome: string): void {
    if (outcome === 'forbidden' && !this.mayLogRefusal(name)) return;
    this.write({ who: name, role, from, what: shortened(what), outcome });
  }

  private mayLogRefusal(name: string): boolean {
    const { refusals } = this;
    const now = performance.now();
    for (const [client, { endsAt }] of refusals) {
      if (endsAt > now) break;
      refusals.delete(client);
    }
    const minute = refusals.get(name) ?? { endsAt: now + 60_000, count: 0 };
    refusals.set(name, minute);
    minute.count += 1;
    return minute.count <= maxRefusals;
  }

  close(): void {
    this.file.close();
  }

  private write(record: object): void {
    this.file.write(toJson({ at: new Date().toISOString(), ...record }));
  }

  private describe(request: NodeRequest): string | readonly string[] {
    switch (request.type) {
      case 'add':
        return `add ${request.id} ${request.address}`;
      case 'remove':
        return `remove ${request.id}`;
      case 'changeVoters':
        return `changeVoters ${request.voters.join(' ')}`;
      case 'transfer':
        return `transfer ${request.to ?? ''}`.trimEnd();
      case 'dispatch':
      case 'query':
      case 'subscribe':
        return this.describeSafely(request);
      default:
        return request.type;
    }
  }

  private describeSafely(request: NodeRequest): string | readonly string[] {
    try {
      return this.options.describe?.request(request) ?? request.type;
    } catch {
      // The bytes of the client are not a valid request.
      return request.type;
    }
  }
}

/** A digest of the whole keeps different descriptions different. */
function shortened(what: string): string {
  if (what.length <= maxLength) return what;
  const start = what.slice(0, maxLength).replace(/\p{Cs}$/u, '');
  return `${start}… sha256:${createHash('sha256').update(what).digest('hex')}`;
}

/** `done`, `unknown`, or why it was refused. */
function outcomeOf(answer: NodeAnswer | Failure, describe?: AuditLabels): string {
  if (answer.type === 'result') return describe?.result?.(answer.result) ?? 'done';
  if (!isFailure(answer)) return answer.type === 'changeRefused' ? answer.reason : 'done';
  return answer.type === 'refused' ? answer.reason : 'unknown';
}
