import { Reader, resultOf, type Task } from '@flotilla/base';
import { tierEntry } from '@flotilla/kv';
import { isAllowedOnFullDisk, type TierEntry, tierLimits } from '@flotilla/wire';
import { type ProposalOutcome, propose } from '../calls/propose.ts';
import type { StoreContext } from '../node/context.ts';
import type { DataReplica } from '../node/data-replicas.ts';
import { sleep, TaskFailure } from './task.ts';

/** The steps that tiering takes on a local replica. */

const ATTEMPTS_MAX = 10;
const RETRY_MS_MIN = 20;

/** Does a bounded amount of work when the background scheduler allows it. */
export function inBackground<T>({ host }: StoreContext, work: (bytesMax: number) => T): Task<T> {
  return resultOf<T>((done) =>
    host.background.schedule('tier', () => {
      const bytesMax = host.background.stepBytes('tier');
      done(work(bytesMax));
      return bytesMax;
    }),
  );
}

/** Like `inBackground`. Returns undefined if the replica has been removed, or its state is corrupt. */
export function readState<T>(
  context: StoreContext,
  replica: DataReplica,
  read: (bytesMax: number) => T | undefined,
): Task<T | undefined> {
  const { host } = context;
  return inBackground(context, (bytesMax) => {
    let result: T | undefined;
    if (host.replica(replica.group.gid) === replica)
      host.attempt(replica, () => {
        result = read(bytesMax);
      });
    return result;
  });
}

/** Proposes an entry, and returns the number of its changes once it has been applied. */
export function* commit(context: StoreContext, replica: DataReplica, step: TierEntry): Task<number> {
  const { host, now } = context;
  const group = `group ${replica.group.gid}`;
  const entry = tierEntry(step, 0);
  const options = {
    isAllowedOnFullDisk: isAllowedOnFullDisk(entry),
    timing: { now, onApplied: (ms: number) => host.background.charge('tier', 0, ms) },
  };
  for (let attempt = 1; host.replica(replica.group.gid) === replica; attempt++) {
    const outcome = yield* resultOf<ProposalOutcome>((done) =>
      propose(context, replica, entry, done, options),
    );
    if (outcome.kind === 'applied') return new Reader(outcome.results).u32();
    if (outcome.kind !== 'overloaded') break;
    if (outcome.shortage === 'disk-full' || attempt === ATTEMPTS_MAX)
      throw new TaskFailure(`${group} refuses entries: ${outcome.what}`);
    yield* sleep(context, Math.max(RETRY_MS_MIN, outcome.retryAfterMs));
  }
  throw new TaskFailure(`the leader of ${group} has changed`);
}

/** Divides values into lists that one entry may name. A list ends with the value that reaches `bytesMax`. */
export function* inEntries<T>(
  values: readonly T[],
  bytesOf: (value: T) => number,
  bytesMax: () => number,
): Generator<T[]> {
  for (let at = 0; at < values.length;) {
    const list: T[] = [];
    for (let left = bytesMax(); at < values.length && left > 0 && list.length < tierLimits.entryValues;) {
      const value = values[at++] as T;
      list.push(value);
      left -= bytesOf(value);
    }
    yield list;
  }
}
