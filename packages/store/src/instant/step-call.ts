import type { ReadBatch, Refusal } from '@flotilla/host';
import { BatchStatus, beginResults, endResults, writeBatchStatus, writeBatchWait } from '@flotilla/wire';
import type { FeatureContext } from '../node/context.ts';
import type { DataReplica } from '../node/data-replicas.ts';
import type { ClientConnection } from '../rpc/client-connection.ts';

/** How long a read waits for a leader to confirm its leadership. */
const READ_MS = 3_000;
export const RETRY_MS = 50;

/** A step of a backup, an archiver or a snapshot that awaits its reply. */
export class StepCall {
  readonly connection: ClientConnection;
  readonly request: number;
  readonly replica: DataReplica;
  readonly #context: FeatureContext;

  /** Returns undefined if the request was rejected. */
  static admit(
    context: FeatureContext,
    connection: ClientConnection,
    request: number,
    gid: number,
  ): StepCall | undefined {
    connection.inFlight++;
    const replica = context.clients.admit(connection, request, gid, Number.POSITIVE_INFINITY);
    return typeof replica === 'string' ? undefined : new StepCall(context, connection, request, replica);
  }

  private constructor(
    context: FeatureContext,
    connection: ClientConnection,
    request: number,
    replica: DataReplica,
  ) {
    this.#context = context;
    this.connection = connection;
    this.request = request;
    this.replica = replica;
  }

  /** Reads the replica's applied state, or else linearizably on the leader. */
  read(isLocal: boolean, steps: Pick<ReadBatch, 'evaluate' | 'deliver'>): void {
    const { host, now } = this.#context;
    const deadlineMs = now() + READ_MS;
    const batch: ReadBatch = {
      ...steps,
      refused: (refusal) => this.refuse(refusal),
      expired: (nowMs) => {
        if (nowMs >= deadlineMs) this.refuse({ kind: 'not-leader' });
        return nowMs >= deadlineMs;
      },
    };
    if (isLocal) host.readNow(this.replica, batch);
    else if (this.replica.isLeader) host.read(this.replica, batch);
    else this.redirect();
  }

  /** Names the leader. The client may have come here because that has failed, so the group wakes. */
  redirect(): void {
    this.#context.host.wake(this.replica);
    this.refuse({ kind: 'not-leader' });
  }

  respond(results: Uint8Array): void {
    const { replies } = this.connection;
    const lengthAt = beginResults(replies, this.request);
    replies.raw(results);
    endResults(replies, lengthAt);
    this.connection.replied();
  }

  refuse(refusal: Refusal | { readonly kind: 'lost' }): void {
    const { connection, request, replica } = this;
    const { replies } = connection;
    if (refusal.kind === 'lost') writeBatchStatus(replies, request, BatchStatus.unknown);
    else if (refusal.kind === 'not-leader') this.#context.clients.writeNotLeader(replies, request, replica);
    else writeBatchWait(replies, request, BatchStatus.overloaded, refusal.retryAfterMs, refusal.what);
    connection.replied();
  }

  defer(why: string, retryAfterMs: number = RETRY_MS): void {
    writeBatchWait(this.connection.replies, this.request, BatchStatus.notNow, retryAfterMs, why);
    this.connection.replied();
  }
}
