import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { FEED_GRACE_MS } from '@flotilla/wire';
import type { Context } from './context.ts';

const FEEDS = 16;
const ROUNDS = 3;

/** The feeds of ended watches give way to new ones, and that of a running watch stays. The main cluster never reaches its limit. */
export function endedWatches({ deployment }: Context, signal: AbortSignal): Promise<void> {
  return deployment.withSeparateCluster(async (db) => {
    await db.admin.policy({ watchFeeds: 1 + FEEDS });
    const running = db.watch({ prefix: 'running/', signal });
    await running.ready;
    const cursors = [];
    for (let order = 0; order < ROUNDS * FEEDS; order++) {
      if (order % FEEDS === 0) await sleep(FEED_GRACE_MS + 500);
      const watch = db.watch({ prefix: `orders/${order}/`, signal });
      cursors.push(await watch.ready);
      await db.put(`orders/${order}/state`, 'paid');
      for await (const { key } of watch) if (key === `orders/${order}/state`) break;
    }
    const [cursor = ''] = cursors;
    await assert.rejects(
      db.watch({ prefix: 'orders/0/', cursor, signal }).ready,
      deployment.clientModule.CursorExpiredError,
    );
    await db.put('running/last', '');
    for await (const { key } of running) if (key === 'running/last') break;
  });
}
