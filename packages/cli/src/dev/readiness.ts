import { randomBytes } from 'node:crypto';
import type { Database } from '../database.ts';
import { CommandFailure, failureOf } from '../failure.ts';
import type { DevPlan } from './plan.ts';

/**
 * Makes a cluster usable and finds out that it is. Ready means that a write to every group would succeed now,
 * and the only proof of that is a write. The deletion of a prefix that no key has is one write to every shard:
 * it goes through leader, log, majority and state machine like any other, and changes nothing.
 */

const PAUSE_MS = 50;
/** After so long the wait is explained, and then no more often: reasons tell times and addresses, which vary. */
const SILENCE_MS = 5_000;
/** Shards answer first; that stores see each other follows within a few heartbeats, or is not waited for. */
const HEALTH_MS = 3_000;
/** A store without a group is not needed for a write, but the next command may name it. One that died never comes. */
const REGISTER_MS = 10_000;
/** A stopped store or an open move blocks finalization. The cluster serves without it. */
const FINALIZE_MS = 10_000;

export interface ReadinessWatch {
  /** False once it makes no sense to go on. */
  readonly wanted: () => boolean;
  /** Told when it takes long, with the reason. */
  readonly onSlow: (why: string) => void;
}

export interface Readiness {
  readonly headline: string;
  readonly health: string;
  /** Why data written by an older version is still in its old format; undefined if it is not. */
  readonly notFinalized: string | undefined;
}

class Waiter {
  readonly #watch: ReadinessWatch;
  #toldAtMs = performance.now();
  #told = '';

  constructor(watch: ReadinessWatch) {
    this.#watch = watch;
  }

  /** Repeats until it does not fail; undefined if that is not wanted any more. */
  async until<T>(attempt: () => Promise<T>): Promise<T | undefined> {
    while (this.#watch.wanted()) {
      try {
        return await attempt();
      } catch (error) {
        const why = failureOf(error).report.message;
        if (performance.now() - this.#toldAtMs > SILENCE_MS && why !== this.#told) {
          this.#toldAtMs = performance.now();
          this.#told = why;
          this.#watch.onSlow(why);
        }
        await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
      }
    }
    return undefined;
  }
}

/** Not wrong, just not there yet. */
class NotYet extends CommandFailure {}

/** Resolves when every group takes writes; undefined if that is not wanted any more. */
export async function makeReady(
  open: () => Promise<Database>,
  plan: DevPlan,
  watch: ReadinessWatch,
): Promise<Readiness | undefined> {
  const waiter = new Waiter(watch);
  const database = await waiter.until(open);
  if (database === undefined) return undefined;
  try {
    await waiter.until(() => joinFirst(database, plan));
    const isServed = await waiter.until(() => probeShards(database));
    const registeredByMs = performance.now() + REGISTER_MS;
    const ids = plan.stores.map(({ id }) => id);
    await waiter.until(async () => {
      if (performance.now() < registeredByMs) checkRegistered((await database.config()).stores, ids);
    });
    const finalizedByMs = performance.now() + FINALIZE_MS;
    const notFinalized = await waiter.until(() => finalize(database, finalizedByMs));
    // Without groups it never gets healthy.
    const deadline = performance.now() + (isServed === true ? HEALTH_MS : 0);
    return await waiter.until(async () => {
      const { headline, health } = await database.status();
      if (health !== 'healthy' && performance.now() < deadline) throw new NotYet(headline);
      return { headline, health, notFinalized };
    });
  } finally {
    await database.close();
  }
}

/**
 * The groups of a new cluster, all in one change: each then gets its part of the shards, instead of the first
 * one all. Later the person decides which groups there are: one that has left must not come back by itself.
 */
async function joinFirst(database: Database, plan: DevPlan): Promise<void> {
  const { groups, shards, stores } = await database.config();
  const isNew = groups.length === 0 && shards.every(({ epoch }) => epoch === 0);
  if (!isNew || Object.keys(plan.groups).length === 0) return;
  checkRegistered(stores, Object.values(plan.groups).flat());
  await database.join(plan.groups);
}

/** All stores run this binary. Throws a failure before the deadline, and returns its message afterwards. */
async function finalize(database: Database, deadlineMs: number): Promise<string | undefined> {
  try {
    await database.finalizeUpgrade();
    return undefined;
  } catch (error) {
    if (performance.now() < deadlineMs) throw error;
    return failureOf(error).report.message;
  }
}

function checkRegistered(stores: readonly { readonly storeId: string }[], ids: readonly string[]): void {
  const known = new Set(stores.map(({ storeId }) => storeId));
  const absent = [...new Set(ids)].filter((id) => !known.has(id));
  if (absent.length > 0) throw new NotYet(`${absent.join(', ')} did not register yet`);
}

/** False if there is no group: none was wanted, or all have left. Then there is nothing to write to. */
async function probeShards(database: Database): Promise<boolean> {
  const { groups, shards } = await database.config();
  if (groups.length === 0 && shards.length > 0) return false;
  const unowned = shards.filter(({ owner }) => owner === 0).length;
  if (unowned > 0) throw new NotYet(`${unowned} of ${shards.length} shards have no group yet`);
  // No key begins with so many random bytes.
  await database.deletePrefix(randomBytes(32));
  return true;
}
