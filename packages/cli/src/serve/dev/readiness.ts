import type { Db } from '@flotilla/client';
import { CommandFailure, failureOf } from '../../framework/failure.ts';
import type { DevPlan } from './plan.ts';

/** Sets up a local cluster, and waits until every shard has a group and the status is healthy. */

const PAUSE_MS = 50;
/**
 * Minimum time before and between progress notes. Reasons contain varying times, so deduplication is not
 * enough.
 */
const REPORT_INTERVAL_MS = 5_000;
/** Until this time, it is normal that the stores do not answer. Afterwards the error is shown. */
const STARTING_MS = 60_000;
const UNREACHABLE = ['FLOTILLA_UNAVAILABLE', 'FLOTILLA_DEADLINE'];
/** How long to wait for a healthy status once shards are served. It normally takes a few heartbeats. */
const HEALTH_MS = 3_000;
/** How long to wait for stores without replicas to register, since the user's next command may name them. */
const REGISTER_MS = 10_000;
/** A stopped store or an active move blocks finalization. The cluster serves without it. */
const FINALIZE_MS = 10_000;

export interface ReadinessWatch {
  /** Returns false to cancel the wait. */
  readonly shouldContinue: () => boolean;
  /** Called with the reason when the wait is long. */
  readonly onSlow: (why: string) => void;
  /** Called once the groups exist. The wait ends with its error. */
  readonly restore?: ((database: Db) => Promise<void>) | undefined;
}

export interface Readiness {
  readonly headline: string;
  readonly health: string;
  /** Why data written by an older version is still in its old format; undefined if it is not. */
  readonly notFinalized: string | undefined;
}

class Waiter {
  readonly #watch: ReadinessWatch;
  readonly #startedAtMs = performance.now();
  #reportedAtMs = performance.now();
  #lastReason = '';

  constructor(watch: ReadinessWatch) {
    this.#watch = watch;
  }

  /** Retries until the attempt succeeds. Returns undefined if cancelled. */
  async until<T>(attempt: () => Promise<T>): Promise<T | undefined> {
    while (this.#watch.shouldContinue()) {
      try {
        return await attempt();
      } catch (error) {
        const { code, message } = failureOf(error).report;
        const isStarting = UNREACHABLE.includes(code) && performance.now() - this.#startedAtMs < STARTING_MS;
        const why = isStarting ? 'the stores are starting' : message;
        if (performance.now() - this.#reportedAtMs > REPORT_INTERVAL_MS && why !== this.#lastReason) {
          this.#reportedAtMs = performance.now();
          this.#lastReason = why;
          this.#watch.onSlow(why);
        }
        await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
      }
    }
    return undefined;
  }
}

/** A readiness condition that does not hold yet. */
class NotReadyError extends CommandFailure {}

/** Resolves when the cluster is ready, or to undefined if cancelled. */
export async function makeReady(
  open: () => Promise<Db>,
  plan: DevPlan,
  watch: ReadinessWatch,
): Promise<Readiness | undefined> {
  const waiter = new Waiter(watch);
  const database = await waiter.until(open);
  if (database === undefined) return undefined;
  try {
    await waiter.until(() => createInitialGroups(database, plan));
    if (watch.shouldContinue()) await watch.restore?.(database);
    const isServed = await waiter.until(() => checkAssigned(database));
    const registeredByMs = performance.now() + REGISTER_MS;
    const ids = plan.stores.map(({ id }) => id);
    await waiter.until(async () => {
      if (performance.now() < registeredByMs) checkRegistered((await database.admin.config()).stores, ids);
    });
    const finalizedByMs = performance.now() + FINALIZE_MS;
    const notFinalized = await waiter.until(() => finalize(database, finalizedByMs));
    // A cluster without data groups never becomes healthy.
    const deadline = performance.now() + (isServed === true ? HEALTH_MS : 0);
    return await waiter.until(async () => {
      const { headline, health } = await database.admin.status();
      if (health !== 'healthy' && performance.now() < deadline) throw new NotReadyError(headline);
      return { headline, health, notFinalized };
    });
  } finally {
    await database.close();
  }
}

/**
 * Creates the groups of a new cluster in one change, so that shards are spread without moves. Does nothing on
 * an existing cluster, where a removed group must not reappear.
 */
async function createInitialGroups(database: Db, plan: DevPlan): Promise<void> {
  const { groups, shards, stores } = await database.admin.config();
  const isNew = groups.length === 0 && shards.every(({ epoch }) => epoch === 0);
  if (!isNew || Object.keys(plan.groups).length === 0) return;
  checkRegistered(stores, Object.values(plan.groups).flat());
  await database.admin.join(plan.groups);
}

/**
 * Finalizes the upgrade of the local cluster, whose stores all run this binary. Throws a failure before the
 * deadline, and returns its message afterwards.
 */
async function finalize(database: Db, deadlineMs: number): Promise<string | undefined> {
  try {
    await database.admin.finalizeUpgrade();
    return undefined;
  } catch (error) {
    if (performance.now() < deadlineMs) throw error;
    return failureOf(error).report.message;
  }
}

function checkRegistered(stores: readonly { readonly storeId: string }[], ids: readonly string[]): void {
  const known = new Set(stores.map(({ storeId }) => storeId));
  const absent = [...new Set(ids)].filter((id) => !known.has(id));
  if (absent.length > 0) throw new NotReadyError(`${absent.join(', ')} did not register yet`);
}

/** Returns false if the cluster has no data group to write to. */
async function checkAssigned(database: Db): Promise<boolean> {
  const { groups, shards } = await database.admin.config();
  if (groups.length === 0 && shards.length > 0) return false;
  const unowned = shards.filter(({ owner }) => owner === 0).length;
  if (unowned > 0) throw new NotReadyError(`${unowned} of ${shards.length} shards have no group yet`);
  return true;
}
