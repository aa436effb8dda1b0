import type { Db } from '@flotilla/client';
import { CheckFailure } from '../checkers/failure.ts';
import { type ApiCluster, pick } from './api-cluster.ts';

const KEY = 'slow-store';
/** Longer than `commitSlowMs`. */
const STALL_MS = 3_000;
const DELAYS_MS = [100, 500, STALL_MS] as const;
const PAUSE_MS = 20;
const PUTS_MIN = 20;
const TRANSFER_MS_MAX = 10_000;

/** Slows the disk of one voter of a group. Most puts must not wait for that disk, and a store whose log stalls must not remain the leader. */
export async function checkSlowStore(cluster: ApiCluster, db: Db): Promise<void> {
  await db.put(KEY, '');
  const { gid } = await db.admin.where(KEY);
  const replicas = cluster.config.groups.find((group) => group.gid === gid)?.replicas ?? [];
  // A smaller group needs every disk.
  if (replicas.length < 3) return;
  const random = cluster.random('slow store');
  const store = cluster.sim.store(pick(random, replicas).storeId);
  const delayMs = pick(random, DELAYS_MS);
  const fail = (what: string): never => {
    throw new CheckFailure('progress', `the disk of ${store.id} takes ${delayMs} ms, and ${what}`);
  };
  cluster.tell(`the disk of ${store.id} takes ${delayMs} ms`);
  store.diskDelayMs = delayMs;
  const deadline = cluster.nowMs + TRANSFER_MS_MAX;
  let [puts, delayed] = [0, 0];
  const mustTransfer = (): boolean =>
    delayMs === STALL_MS && store.node?.host.replica(gid)?.isLeader === true;
  for (; puts < PUTS_MIN || mustTransfer(); puts++) {
    const startMs = cluster.nowMs;
    if (startMs > deadline) fail(`after ${TRANSFER_MS_MAX} ms it still delays or leads group ${gid}`);
    await db.put(KEY, `${puts}`);
    if (cluster.nowMs - startMs >= delayMs) delayed++;
    await cluster.sleep(PAUSE_MS);
  }
  if (2 * delayed > puts) fail(`${delayed} of ${puts} puts took as long`);
  store.diskDelayMs = 0;
}
