import type { TimeLimit } from '../calls/time-limit.ts';
import { setTimer } from '../calls/timer.ts';
import type { ClientCore } from '../core/index.ts';
import { ConflictError } from '../errors.ts';
import { checkSignal } from '../promise-operations.ts';
import type { LateTx } from '../transactions/buffer.ts';
import { runAtomic, runTransaction } from '../transactions/run.ts';
import type { Check, Tx, Write } from '../transactions/types.ts';
import { recordKey } from './address.ts';
import type { Change } from './changes.ts';
import { DEFINITION } from './layout.ts';
import { type Model, recall } from './model.ts';

/** Runs one change as a transaction of its own. */

/** The keys that a change will probably read. One request for all saves a round trip. */
export function expectedKeys({ address, entries }: Change<unknown>): string[] {
  return [recordKey(address), ...[DEFINITION, ...entries].map((key) => address.prefix + key)];
}

/** By client and definition, the change that may be creating the partition. */
const firstChanges = new WeakMap<ClientCore, Map<string, Promise<unknown>>>();

/** Waits for another caller's change, but only within this caller's own timeout and signal. */
async function endOf(change: Promise<unknown>, core: ClientCore, limit: TimeLimit): Promise<void> {
  const { timeout, signal } = limit.next();
  checkSignal(signal);
  const stopped = Promise.withResolvers<void>();
  const stop = (): void => stopped.resolve();
  const cancel = setTimer(core, timeout, stop);
  signal?.addEventListener('abort', stop);
  await Promise.race([Promise.allSettled([change]), stopped.promise]);
  cancel();
  signal?.removeEventListener('abort', stop);
}

/** Concurrent first writes of a partition would all conflict over its definition, so the others wait for one. */
export async function commitChange<R>(model: Model, change: Change<R>, limit: TimeLimit): Promise<R> {
  const { scope } = model;
  const key = change.address.prefix + DEFINITION;
  if (recall(scope, key) !== undefined) return await transact(model, change, limit);
  const pending = firstChanges.getOrInsertComputed(scope.core, () => new Map());
  const name = scope.keys.describe(key);
  const other = pending.get(name);
  if (other !== undefined) {
    await endOf(other, scope.core, limit);
    return await transact(model, change, limit);
  }
  const first = transact(model, change, limit).finally(() => pending.delete(name));
  pending.set(name, first);
  return await first;
}

async function transact<R>({ scope }: Model, change: Change<R>, limit: TimeLimit): Promise<R> {
  const body = async (tx: Tx): Promise<R> => {
    if (change.entries.length > 0) await tx.getMany(expectedKeys(change));
    return await change.run({ tx, options: limit.next() });
  };
  return (await runTransaction(scope, body, limit.next())) as R;
}

/**
 * Tries an insert without reads. It assumes the remembered definition, and that every other key is absent. The commit
 * checks both. If that fails, an ordinary transaction finds the reason.
 */
export async function commitInsert<R extends object>(
  model: Model,
  change: Change<R>,
  limit: TimeLimit,
): Promise<R> {
  const definitionKey = change.address.prefix + DEFINITION;
  const definition = recall(model.scope, definitionKey);
  if (definition === undefined) return await commitChange(model, change, limit);
  const checks: Check[] = [];
  const writes: Write[] = [];
  const tx: LateTx = {
    getMany: async (keys) =>
      keys.map((key) => {
        const assumed = key === definitionKey ? definition : undefined;
        checks.push({ key, version: assumed?.version ?? 0 });
        return assumed;
      }),
    put: (key, value) => void writes.push({ type: 'put', key, value }),
    delete: (key) => void writes.push({ type: 'delete', key }),
  };
  const result = await change.run({ tx, options: {} }).catch(() => undefined);
  if (result !== undefined) {
    try {
      await runAtomic(model.scope, { checks, writes }, limit.next());
      return result;
    } catch (error) {
      if (!(error instanceof ConflictError)) throw error;
    }
  }
  return await commitChange(model, change, limit);
}
