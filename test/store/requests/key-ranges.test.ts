import { ConflictError } from '@flotilla/client';
import { expect, test, vi } from 'vitest';
import { credentialOf, DENIED, secure } from '../../support/store/auth.ts';
import { ClusterFixture, TWO_GROUPS } from '../../support/store/cluster.ts';

vi.setConfig({ testTimeout: 60_000 });

const start = () => ClusterFixture.start({ shardCount: 4, groups: TWO_GROUPS });

test.each([false, true])(
  'a range delete with keepLocks: %s is audited once per leader, with its prefix and count but without its keys',
  (keepLocks) =>
    start().drive(async (cluster) => {
      await secure(cluster);
      const db = await cluster.connect(credentialOf('alice'));
      await db.putMany({ 'a/secret1': '', 'a/secret2': '', 'a/secret/flotilla/lock/x': '', 'a/other': '' });
      await expect(db.deleteRange({ prefix: '', keepLocks })).rejects.toMatchObject(DENIED);
      expect(await db.deleteRange({ prefix: 'a/secret', keepLocks })).toEqual({ deleted: keepLocks ? 2 : 3 });
      const records = cluster.stores.map(({ events }) =>
        events.filter((line) => /deleteRange.*allowed/.test(line)),
      );
      expect(Math.max(...records.map(({ length }) => length))).toBe(1);
      expect(records.join()).toContain('user alice');
      expect(records.join()).toContain('a/secret');
      cluster.run(2_000);
      expect(JSON.stringify(cluster.lines('audit'))).not.toMatch(/secret[12/]/);
      const counts = cluster
        .lines('audit')
        .filter(({ action, result }) => action === 'deleteRange' && result === 'ok')
        .map(({ details }) => (details as { deleted: number }).deleted);
      if (keepLocks) expect(counts).toEqual([]);
      else expect(counts.reduce((sum, count) => sum + count)).toBe(3);
    }),
);

test('keys() in a transaction sees its writes, leaves the values readable and conflicts with an insert', () =>
  start().drive(async (cluster) => {
    const db = await cluster.connect();
    await db.putMany({ a: '1', b: '2', c: '3', d: '4' });
    const tx = await db.begin();
    tx.delete('b');
    tx.increment('c', -1, { min: 0 });
    tx.put('e', '5');
    expect(await Array.fromAsync(tx.keys({ after: 'a' }), ({ key }) => key)).toEqual(['c', 'd', 'e']);
    expect((await tx.getMany(['c', 'd'])).map((record) => record?.text())).toEqual(['2', '4']);
    await db.put('f', '6');
    await expect(tx.commit()).rejects.toThrow(ConflictError);
  }));
