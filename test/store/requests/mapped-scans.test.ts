import type { Db } from '@flotilla/client';
import { expect, test, vi } from 'vitest';
import { type MappedRange, scanMapped } from '../../../packages/client/src/calls/scan-mapped.ts';
import { Link } from '../../../packages/client/src/core/connection/link.ts';
import { KeySpace } from '../../../packages/client/src/key-space.ts';
import { ClusterFixture, TWO_GROUPS } from '../../support/store/cluster.ts';
import { coldBytes, run, SIZE, start, valueFor } from '../tiering/cold-cluster.ts';

const PREFIX = 'old/{t}/';
const PAGE = ['G', ['i/1', 'r/b', 'B'], ['i/2', undefined, undefined], ['i/3', 'r/é', 'A']];

function fill(db: Db): Promise<void> {
  const records = { guard: 'G', 'i/1': 'b', 'i/2': 'none', 'i/3': 'é', 'r/é': 'A', 'r/b': 'B' };
  return db.namespace(PREFIX).putMany(records);
}

async function page({ core }: ClusterFixture, part: Partial<MappedRange> = {}, prefix = PREFIX) {
  const range = { guard: 'guard', from: 'i/', to: 'i0', reverse: false, limit: 9, recordPrefix: 'r/' };
  const found = await scanMapped({ core, keys: KeySpace.root.nested(prefix) }, { ...range, ...part }, {});
  const entries = found?.entries.map(({ key, record }) => [key, record?.key, record?.text()]);
  return entries && [found?.guard?.text(), ...entries];
}

test.each(['hash', 'range'] as const)('a page follows moves and splits in the %s layout', (layout) => {
  const cluster = ClusterFixture.start({ layout, shardCount: 1, groups: TWO_GROUPS });
  return cluster.drive(async () => {
    const db = await cluster.connect();
    await fill(db);
    const changes = [
      () => db.admin.move(0, 3 - (cluster.config.shards[0]?.owner ?? 0)),
      () => (layout === 'hash' ? db.admin.doubleShards({ from: 1 }) : db.admin.splitAt('old/')),
    ];
    for (const change of changes) {
      const changed = change();
      for (let left = 40; left > 0; left--) {
        expect(await page(cluster)).toEqual(PAGE);
        cluster.run(20);
      }
      await changed;
    }
    expect(cluster.config.shards).toHaveLength(2);
    expect(await page(cluster, { reverse: true, limit: 1 })).toEqual(['G', PAGE[3]]);
  });
});

test('a page has cold records, and is declined for a cold entry or keys of several shards', () => {
  const cluster = start();
  return cluster.drive(async () => {
    const db = await cluster.connect();
    await fill(db);
    await db.put(`${PREFIX}r/b`, valueFor('b'));
    await db.put(`${PREFIX}r/cold-entry`, valueFor('b'));
    await db.admin.tierInit('/cold');
    await db.admin.tierSet(`${PREFIX}r/`, 0);
    expect(coldBytes(await run(cluster, db))).toBeGreaterThanOrEqual(SIZE);
    expect(await page(cluster)).toEqual(PAGE.with(1, ['i/1', 'r/b', valueFor('b')]));
    expect(await page(cluster, { from: 'r/cold', to: 'r/d' })).toBeUndefined();
    const tagged = { guard: '{t}/guard', from: '{t}/i/', to: '{t}/i0', recordPrefix: '{t}/r/', limit: 1 };
    expect(await page(cluster, tagged, 'old/')).toHaveLength(2);
    for (const part of [{ guard: '{u}/guard' }, { to: '{u}' }, { recordPrefix: '{t' }, { limit: 502 }])
      expect(await page(cluster, { ...tagged, ...part }, 'old/')).toBeUndefined();
  });
});

test('a store of 0.8.0 is not sent a mapped scan', async () => {
  const { onWelcome } = Link.prototype;
  using _ = vi.spyOn(Link.prototype, 'onWelcome').mockImplementation(function (this: Link, welcome, channel) {
    onWelcome.call(this, { ...welcome, capabilities: 31 }, channel);
  });
  const cluster = ClusterFixture.start({ shardCount: 1, groups: [['s1']] });
  await cluster.drive(async () => expect(await page(cluster)).toBeUndefined());
});
