import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { rmSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { must } from '@flotilla/base';
import type { Db } from '@flotilla/client';
import { allocatedBytes, metricsOf } from '../../tools/bench/lib/vitals.ts';
import type { Environment } from '../support/process/running.ts';
import type { Store } from '../support/process/server.ts';

const KEY = 'slow-follower';
const MIB = 2 ** 20;
/** A store applies 128 MiB without a flush, and then accepts 256 MiB more. The rest allows for the delay of its report. */
const PAUSE_MIB_MAX = 512;
/** More than a leader retains, so the follower needs a snapshot. */
const MISSED_MIB = 96;

const flagOf = (data: string): string => `${data}.stalled`;

/** The environment that `slowFollower` needs for the store with this data directory. */
export function stallableEnvironment(data: string): Environment {
  return {
    NODE_OPTIONS: `--import=${import.meta.resolve('./stalled-flushes.ts')}`,
    STALLED_FLUSHES: flagOf(data),
  };
}

/** Stalls the flushes of a follower until replication to it pauses, and lets it catch up. Every store must hold every group. */
export async function slowFollower(db: Db, stores: readonly Store[], signal: AbortSignal): Promise<void> {
  const { leader } = await db.admin.where(KEY);
  const follower = must(
    stores.find(({ id }) => id !== leader),
    'a follower',
  );
  const metric = async (name: string): Promise<number> => (await metricsOf(follower))(`flotilla_${name}`);
  const snapshots = await metric('snapshots_installed_total');
  const value = randomBytes(MIB);
  let writtenMiB = 0;
  const write = async (count: number): Promise<void> => {
    for (let at = 0; at < count; at++) {
      value.writeUInt32BE(++writtenMiB);
      await db.put(KEY, value, { signal });
    }
  };

  writeFileSync(flagOf(follower.data), '');
  try {
    while ((await metric('apply_backlog_full')) === 0) {
      assert(writtenMiB < PAUSE_MIB_MAX, `replication to ${follower.id} did not pause`);
      await write(8);
    }
    const { problems } = await db.admin.status();
    assert.match(problems.map(({ what }) => what).join(), new RegExp(`${follower.id} is too far behind`));
    const before = allocatedBytes(follower.data);
    await write(MISSED_MIB);
    const grownMiB = (allocatedBytes(follower.data) - before) / MIB;
    assert(grownMiB < MISSED_MIB / 2, `the paused follower grew by ${grownMiB} MiB`);
  } finally {
    rmSync(flagOf(follower.data));
  }
  while ((await metric('snapshots_installed_total')) === snapshots) await sleep(250, undefined, { signal });
  assert.equal(await metric('apply_backlog_full'), 0);
  assert(value.equals(must(await db.get(KEY), KEY).value), 'the last write was lost');
}
