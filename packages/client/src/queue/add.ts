import { quote } from '@flotilla/base';
import { limits } from '@flotilla/wire';
import type { Scope } from '../calls/scope.ts';
import { ConflictError, InvalidArgumentError } from '../errors.ts';
import type { JsonCodec } from '../json/codec.ts';
import type { KeySpace } from '../key-space.ts';
import type { CallOptions } from '../promise-operations.ts';
import { type LateTx, TransactionBuffer } from '../transactions/buffer.ts';
import type { Tx } from '../transactions/types.ts';
import { bytesOf } from '../values.ts';
import { encode, encodePayload, FAILURES, newTimer, PAYLOADS, POINTERS, timerKey } from './layout.ts';
import type { JobSettings } from './options.ts';
import { deleteRecords, locateToChange } from './records.ts';
import { clusterNow } from './time.ts';

/** The value of a job's payload record. It is valid once `validation`, if any, has resolved. */
export interface NewPayload {
  readonly bytes: Uint8Array;
  readonly validation: Promise<unknown> | undefined;
}

/** Throws unless the job can be stored under this ID. */
export function payloadOf(
  scope: Scope,
  codec: JsonCodec<unknown>,
  id: string,
  data: unknown,
  { attempts, backoff }: Pick<JobSettings, 'attempts' | 'backoff'>,
): NewPayload {
  // The timer has the longest key.
  scope.keys.stored(timerKey(0, id));
  const { text, validation } = codec.encode(PAYLOADS + id, data);
  validation?.catch(() => {});
  const bytes = bytesOf(encodePayload(attempts, backoff, text), 'a job');
  if (bytes.length > limits.valueBytes)
    throw new InvalidArgumentError(
      `a job of ${bytes.length} bytes, including its options, is over the limit of ${limits.valueBytes}: store the data under another key, and add that key`,
    );
  return { bytes, validation };
}

/** Writes the records of a new job that is due at the time `at`. */
export function putJob(tx: LateTx, scope: Scope, id: string, payload: Uint8Array, at: number): void {
  const timer = newTimer(scope, id, at, { attempt: 0 });
  tx.put(PAYLOADS + id, payload);
  tx.put(timer.key, timer.value);
  tx.put(POINTERS + id, encode({ at }));
}

/** Adds and removes jobs in an application's transaction. A method that throws has left the transaction unchanged. */
export class JobChanges {
  readonly #tx: TransactionBuffer;
  readonly #scope: Scope;
  readonly #codec: JsonCodec<unknown>;
  /** Maps the keys of the queue to those of the transaction. */
  readonly #inner: KeySpace;

  constructor(tx: Tx, scope: Scope, codec: JsonCodec<unknown>) {
    if (!(tx instanceof TransactionBuffer))
      throw new InvalidArgumentError(
        'in() needs a transaction from db.transaction() or db.begin(); for that of a view, pass tx.raw',
      );
    const inner = tx.locate(scope);
    if (inner === undefined)
      throw new InvalidArgumentError(
        "the queue is outside the transaction's client or namespace: create both from the same db",
      );
    this.#tx = tx;
    this.#scope = scope;
    this.#codec = codec;
    this.#inner = inner;
  }

  add(data: unknown, settings: JobSettings): string {
    const scope = this.#scope;
    const id = settings.id ?? scope.core.requestId();
    const { bytes, validation } = payloadOf(scope, this.#codec, id, data, settings);
    this.#change(id, async (tx, options) => {
      const [isFree, now] = await Promise.all([this.#freeId(tx, settings), clusterNow(scope, options)]);
      if (isFree) putJob(tx, scope, id, bytes, now + settings.delay);
    });
    if (validation !== undefined) this.#tx.require(validation);
    return id;
  }

  remove(id: string): void {
    this.#scope.keys.stored(timerKey(0, id));
    this.#change(id, async (tx) => void deleteRecords(tx, await locateToChange(tx, this.#scope, id)));
  }

  /** The changes of one job take effect in the order of their calls. */
  #change(id: string, step: (tx: LateTx, options: CallOptions) => Promise<void>): void {
    void this.#tx.defer(this.#inner, PAYLOADS + id, step);
  }

  /**
   * Applies `ifExists`, and returns whether to add the job. It reads instead of checking: an ID that comes from a stale read then
   * repeats the transaction, and does not fail it.
   */
  async #freeId(tx: LateTx, { id, ifExists }: JobSettings): Promise<boolean> {
    if (id === undefined) return true;
    if (ifExists === 'replace') {
      deleteRecords(tx, await locateToChange(tx, this.#scope, id));
      return true;
    }
    const records = await tx.getMany([PAYLOADS, POINTERS, FAILURES].map((kind) => kind + id));
    const found = records.find((record) => record !== undefined);
    if (found === undefined || ifExists === 'keep') return found === undefined;
    const message = `the job ${quote(id)} is already in ${quote(this.#scope.keys.describe(''))}: use another ID, or set ifExists to 'keep' or 'replace'`;
    throw new ConflictError(this.#inner.describe(found.key), 0, found.version, message);
  }
}
