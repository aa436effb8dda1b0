import { expect, test, vi } from 'vitest';
import { Dispatcher } from '../../../packages/client/src/core/batching/dispatcher.ts';
import { Executor } from '../../../packages/gateway/src/execution/executor.ts';
import { ValueBudget } from '../../../packages/gateway/src/execution/value-budget.ts';
import { type Absence, Access, type Operation } from '../../../packages/gateway/src/execution/working-set.ts';
import { ClusterFixture } from '../../support/store/cluster.ts';
import { GatewayFixture } from '../../support/store/gateway.ts';

function start(): ClusterFixture {
  const cluster = new ClusterFixture({ count: 3, shardCount: 4 });
  cluster.bootstrap();
  cluster.until(() => cluster.config.stores.length === cluster.stores.length);
  cluster.join([1, 's1', 's2', 's3'], [2, 's1', 's2', 's3']);
  cluster.settled();
  cluster.dismissClient();
  return cluster;
}

test('a flush never deletes the keys of native clients', () =>
  start().drive(async (cluster) => {
    const db = await cluster.connect();
    await db.put('orders/1', 'x');
    const refused = expect.stringMatching(/^-ERR database 0 also has the keys of native clients/);
    const plain = new GatewayFixture(db);
    expect(await plain.send('FLUSHDB; SELECT 1; SET k 1; FLUSHALL; DBSIZE; FLUSHDB')).toEqual([
      refused,
      '+OK',
      '+OK',
      refused,
      1,
      '+OK',
    ]);
    const confined = new GatewayFixture(db, undefined, 'redis/');
    expect(await confined.send('SET k 1; SELECT 1; SET k 1; SELECT 0; FLUSHDB; DBSIZE')).toContain(0);
    expect(await db.count()).toBe(2);
    await confined.send('FLUSHALL');
    expect(await Array.fromAsync(db.keys(), ({ key }) => key)).toEqual(['orders/1']);
  }));

test('no command writes a native lock, election or receipt', () =>
  start().drive(async (cluster) => {
    const db = await cluster.connect();
    const gateway = new GatewayFixture(db);
    const refused = expect.stringMatching(/^-ERR a key belongs to a native lock/);
    const many = Array.from({ length: 10_001 }, (_, at) => at).join(' ');
    for (const key of ['flotilla/lock/a', 'app/flotilla/election/a', 'flotilla/request/a']) {
      const { version } = await db.put(key, 'x');
      const writes = [`DEL k ${key}`, `DEL ${many} ${key}`, `SET ${key} y`, `EXPIRE ${key} 1`];
      expect(await gateway.send(writes.join('; '))).toEqual(writes.map(() => refused));
      const others = await gateway.send(`EXISTS ${key}; SELECT 1; SET ${key} y; SELECT 0`);
      expect(others).toEqual([1, '+OK', '+OK', '+OK']);
      expect((await db.get(key))?.version).toBe(version);
    }
  }));

test('WATCH notices that an absent key has existed in between', () =>
  start().drive(async (cluster) => {
    const gateway = new GatewayFixture(await cluster.connect());
    const exec = async (commands: string): Promise<unknown> =>
      (await gateway.send(`${commands}; MULTI; GET k; EXEC`)).at(-1);
    // Each key that exists is read once, because EXEC validates it.
    await gateway.send('MSET a 1 b 1 c 1 d 1 e 1 f 1; EXISTS a b c d e f');
    using submitted = vi.spyOn(Dispatcher.prototype, 'submit');
    await gateway.send('WATCH a b c d e f; UNWATCH');
    expect(submitted).toHaveBeenCalledTimes(6);
    // DBSIZE ends a shared commit.
    for (const change of [
      'SET k 1; DEL k',
      'SET k 1; DBSIZE; RENAME k other',
      'MSET k 1 x 1; DBSIZE; DEL k x',
    ])
      expect(await exec(`WATCH k; ${change}`), change).toEqual({ type: 'null-array' });
    for (const other of [
      'SET x 1; DEL x k',
      'GETDEL k; EXPIRE k 0; SET k 1 XX',
      'SET k 1; DEL k; UNWATCH; WATCH k',
    ])
      expect(await exec(`WATCH k; ${other}`), other).toEqual([null]);
  }));

test('an EXEC whose absent key was written aborts alone in a shared commit', () =>
  start().drive(async (cluster) => {
    const [db, native] = [await cluster.connect(), await cluster.connect()];
    const executor = new Executor(db, 5_000, new ValueBudget(1_000_000));
    const set = (key: string, absence: Absence | undefined): Operation => ({
      keys: ['k', key],
      access: Access.value | Access.write,
      absences: absence === undefined ? [] : [absence],
      apply: (data) => {
        data.set(key, '1');
        return key;
      },
    });
    const outdated = await db.markAbsent(['k']);
    await native.put('k', '1');
    await native.delete('k');
    const operations = [set('a', outdated), set('b', await db.markAbsent(['k'])), set('c', undefined)];
    expect(await executor.run(operations)).toEqual([{ type: 'null-array' }, 'b', 'c']);
    expect(await Array.fromAsync(db.keys(), ({ key }) => key)).toEqual(['b', 'c']);
  }));
