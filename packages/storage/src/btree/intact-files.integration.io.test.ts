import { join } from 'node:path';
import { EMPTY_BYTES, Prng } from '@flotilla/base';
import type { Transaction } from 'lmdb';
import { expect, onTestFinished, test } from 'vitest';
import { firstSeed } from '../../../../test/support/seeds.ts';
import { storedRange } from '../legacy/reader/range.ts';
import { LmdbEnvironment } from '../lmdb/environment.ts';
import { temporaryDirectory } from '../lmdb/test-harness.ts';
import { Commit } from './commit.ts';
import { TreeCursor } from './cursor.ts';

// A false alarm would stop a healthy store, so the checks must accept everything that this version of LMDB writes.
test('every commit of a random workload passes the checks', {
  tags: 'release',
  timeout: 180_000,
}, async () => {
  const directory = temporaryDirectory();
  const environment = new LmdbEnvironment(join(directory.path, 'state'));
  onTestFinished(async () => {
    await environment.close();
    directory.remove();
  });
  const table = environment.table('records');
  const random = new Prng(firstSeed);
  const zeros = new Uint8Array(40_000);
  const write = (): void => {
    const removalShare = [0, 0.1, 0.5, 1][random.below(4)] ?? 0;
    const stride = 1 + random.below(3) ** 4;
    let at = random.below(8_192);
    for (let left = 2 ** random.below(13); left > 0; left--, at = (at + stride) % 8_192) {
      const key = new Uint8Array(2 + ((at * 31) % 200));
      key.set([at >> 8, at & 255]);
      if (random.chance(removalShare)) table.remove(key);
      else table.put(key, zeros.subarray(0, random.below(random.chance(0.03) ? zeros.length : 2_500)));
    }
  };
  let reader: Transaction | undefined;
  for (let round = 0; round < 300; round++) {
    // An open reader makes the free list span many records.
    if (round % 50 === 10) reader = table.useReadTransaction();
    if (round % 50 === 25) reader?.done();
    await environment.batch(write);
    environment.refresh();
    const tree = new Commit(environment.pages()).table('records');
    const cursor = new TreeCursor(environment.pages(), tree, { isStrict: true });
    const sizes: number[] = [];
    for (const index of cursor.all()) {
      cursor.checkOverflow(index);
      sizes.push(cursor.leaf.valueBytes(index));
    }
    expect(sizes.length).toBe(tree.entries);
    if (round % 50 === 49)
      expect(sizes).toEqual(
        Array.from(storedRange(table, EMPTY_BYTES, undefined, false), ({ value }) => value.length),
      );
  }
});
