import { VirtualTime } from '@flotilla/base';
import type { StateCompactor } from '@flotilla/ports';
import type { AdminReply } from '@flotilla/wire';
import { expect, test } from 'vitest';
import type { StoreContext } from '../node/context.ts';
import { CompactionDriver } from './compaction-driver.ts';

/** A store whose compactions end at once. */
function instantStore() {
  const time = new VirtualTime();
  const compaction = { id: 0, storeId: 's1', addressVersion: 1 };
  const stateCompactor: StateCompactor = {
    usage: () => ({ fileBytes: 0, freeBytes: 0, roomBytes: 0 }),
    compact: (_onProgress, done) => done(undefined),
  };
  const context = {
    storeId: 's1',
    options: { addressVersion: 1 },
    ports: {
      stateCompactor,
      stateStore: { commit: (done: () => void) => done() },
    },
    timers: time,
    log: { log: () => {} },
    config: () => ({ number: compaction.id, policy: {}, extensions: { compaction } }),
    isStopped: () => false,
  };
  const driver = new CompactionDriver(context as unknown as StoreContext, () => {});
  const compact = (): void => {
    compaction.id++;
    driver.tick();
  };
  return { time, driver, compact };
}

test('the last eight results are kept', () => {
  const { time, driver, compact } = instantStore();
  for (let count = 0; count < 9; count++) compact();
  const replies: AdminReply[] = [];
  for (const id of [1, 2]) driver.progress(id, (reply) => replies.splice(id - 1, 0, reply));
  time.advance(1_000);
  expect(replies.map(({ ok }) => ok)).toEqual([false, true]);
});
