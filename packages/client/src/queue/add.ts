import { limits } from '@flotilla/wire';
import type { Scope } from '../calls/scope.ts';
import { ConflictError, InvalidArgumentError } from '../errors.ts';
import type { JsonCodec } from '../json/codec.ts';
import { TransactionBuffer } from '../transactions/buffer.ts';
import type { Tx } from '../transactions/types.ts';
import { bytesOf } from '../values.ts';
import { encode, encodePayload, FAILURES, newTimer, PAYLOADS, POINTERS, timerKey } from './layout.ts';
import type { JobSettings } from './options.ts';
import { clusterNow } from './time.ts';

/** Returns a function that adds jobs to a transaction. If that function throws, it has left the transaction unchanged. */
export function adderIn(
  tx: Tx,
  scope: Scope,
  codec: JsonCodec<unknown>,
): (data: unknown, settings: JobSettings) => string {
  if (!(tx instanceof TransactionBuffer))
    throw new InvalidArgumentError(
      'in() needs a transaction from db.transaction() or db.begin(); for that of a view, pass tx.raw',
    );
  const inner = tx.locate(scope);
  if (inner === undefined)
    throw new InvalidArgumentError(
      "the queue is outside the transaction's client or namespace: create both from the same db",
    );

  /** Reads instead of checking. An ID that comes from a stale read then repeats the transaction, and does not fail it. */
  const checkUnused = async (id: string): Promise<void> => {
    const records = await tx.getMany([PAYLOADS, POINTERS, FAILURES].map((kind) => inner.stored(kind + id)));
    const found = records.find((record) => record !== undefined);
    if (found === undefined) return;
    const message = `the job ${JSON.stringify(id)} is already in "${scope.keys.describe('')}": use another ID, or remove the job`;
    throw new ConflictError(found.key, 0, found.version, message);
  };

  return (data, { id: given, delay, attempts, backoff }) => {
    const id = given ?? scope.core.requestId();
    // The timer has the longest key.
    scope.keys.stored(timerKey(0, id));
    const { text, validation } = codec.encode(PAYLOADS + id, data);
    validation?.catch(() => {});
    const payload = bytesOf(encodePayload(attempts, backoff, text), 'a job');
    if (payload.length > limits.valueBytes)
      throw new InvalidArgumentError(
        `a job of ${payload.length} bytes, including its options, is over the limit of ${limits.valueBytes}: store the data under another key, and add that key`,
      );
    if (validation !== undefined) tx.require(validation);
    if (given !== undefined) tx.require(checkUnused(id));
    tx.put(inner.stored(PAYLOADS + id), payload);
    tx.putLater(async (options) => {
      const timer = newTimer(scope, id, (await clusterNow(scope, options)) + delay, { attempt: 0 });
      return [
        [inner.stored(timer.key), timer.value],
        [inner.stored(POINTERS + id), encode({ at: timer.at })],
      ];
    });
    return id;
  };
}
