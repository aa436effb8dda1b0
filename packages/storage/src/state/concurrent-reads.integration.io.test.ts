import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { EMPTY_BYTES, must, Prng, Xxh64 } from '@flotilla/base';
import type { StateSnapshot, StateView } from '@flotilla/ports';
import * as lmdb from 'lmdb';
import { expect, onTestFinished, test } from 'vitest';
import { LmdbEnvironment } from '../lmdb/environment.ts';
import { realTimers, temporaryDirectory } from '../lmdb/test-harness.ts';
import { LmdbStateStore } from './lmdb-state-store.ts';

const KEYS = 600;
const keyOf = (at: number): Uint8Array => Uint8Array.of(1, at >> 8, at & 255);

/** The first byte of each value, which is the round that wrote it; 0 for an absent key. */
function roundsIn(view: StateView): Uint8Array {
  const rounds = new Uint8Array(KEYS);
  view.scan(EMPTY_BYTES, undefined, ([, high = 0, low = 0], [round = 0]) => {
    rounds[256 * high + low] = round;
    return true;
  });
  return rounds;
}

/** Calls `beforeSettled` when LMDB has committed a transaction and the store does not know it yet. */
class ObservedEnvironment extends LmdbEnvironment {
  beforeSettled: (() => void) | undefined;

  override async transaction(write: () => Generator<number>): Promise<boolean> {
    const isDurable = await super.transaction(write);
    this.beforeSettled?.();
    return isDurable;
  }
}

test.each([4_096, 16_384, 65_536])(
  'reads and snapshots are correct while checkpoints reuse pages of %i bytes',
  async (pageSize) => {
    const directory = temporaryDirectory();
    const path = join(directory.path, 'state');
    await lmdb.open({ path, pageSize, overlappingSync: false }).close();
    const environment = new ObservedEnvironment(path);
    const options = { timers: realTimers, hasher: new Xxh64(), paceMs: 0 };
    const store = new LmdbStateStore(environment, environment.table('meta'), options);
    onTestFinished(async () => {
      await store.close();
      directory.remove();
    });
    expect(environment.pageBytes()).toBe(pageSize);
    const random = new Prng(Number(process.env.FLOTILLA_SEED ?? 1));
    const expected = new Uint8Array(KEYS);
    const write = (round: number): void => {
      for (let left = 2 ** random.below(11); left > 0; left--) {
        const at = random.below(KEYS);
        const bytes = random.chance(0.05) ? pageSize : 1 + random.below(1_000);
        expected[at] = random.chance(0.4) ? 0 : round;
        if (expected[at] === 0) store.delete(keyOf(at));
        else store.put(keyOf(at), new Uint8Array(bytes).fill(round));
      }
    };
    let pinned: { readonly snapshot: StateSnapshot; readonly rounds: Uint8Array } | undefined;
    for (let round = 1; round <= 60; round++) {
      const rounds = expected.slice();
      environment.beforeSettled = () => {
        if (round % 6 !== 0) return;
        pinned?.snapshot.close();
        pinned = { snapshot: must(store.snapshot(), 'a snapshot'), rounds };
      };
      write(round);
      const outcomes: (Error | undefined)[] = [];
      store.commit((failure) => outcomes.push(failure), 'soon');
      while (outcomes.length === 0) {
        await nextTurn();
        expect(roundsIn(store)).toEqual(expected);
        expect(environment.file.check()).toBeUndefined();
      }
      expect(outcomes).toEqual([undefined]);
      expect(pinned && roundsIn(pinned.snapshot)).toEqual(pinned?.rounds);
    }
  },
  60_000,
);
