// @module-tag release
import { setTimeout as sleep } from 'node:timers/promises';
import { SAME_SIGNAL_MS } from '@flotilla/server/signals';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Cluster } from '../../support/process/cluster.ts';
import { waitForExit } from '../../support/process/processes.ts';
import { removeDirectories } from '../../support/process/resources.ts';
import { endAll, isAlive, Running } from '../../support/process/running.ts';
import { until } from '../../support/process/waits.ts';

// The commands for transactions, locks, elections, expiry and ranges, against one shared cluster.

let cluster: Cluster;

beforeAll(async () => {
  cluster = await Cluster.start();
});

afterAll(async () => {
  await endAll();
  removeDirectories();
});

const start = (...args: string[]) => new Running(['--endpoints', cluster.endpoints.join(), ...args]);
const txn = (request: unknown) => cluster.spawn(['txn'], { input: JSON.stringify(request, undefined, 2) });

test('txn commits, reports a failed check, and rejects a field that it does not know', async () => {
  const writes = [
    { type: 'put', key: 't:a', value: '1', ttl: '7d' },
    { type: 'put', key: 't:b', valueHex: '00ff' },
  ];
  const request = { checks: [{ key: 't:a', version: 0 }], writes };
  expect(await txn(request)).toMatchObject({ code: 0, out: 'committed 2 writes after 1 check' });
  expect(await txn(request)).toMatchObject({
    code: 1,
    err: expect.stringContaining('"t:a" was expected to be absent'),
  });
  const misspelled = await txn({ writes: [{ type: 'delete', key: 't:a', ifVersion: 99 }] });
  expect(misspelled).toMatchObject({
    code: 1,
    err: expect.stringContaining('writes[0]: unknown field "ifVersion"'),
  });
  expect([...(await cluster.spawn(['get', 't:b', '--raw'])).bytes]).toEqual([0, 255]);
  const [lasting] = await cluster.json(['ttl', 't:a']);
  expect(Math.round(Number(lasting?.ttl) / 86_400_000)).toBe(7);
});

test('txn and incr keep a counter within its bounds', async () => {
  await cluster.run(['incr', 't:stock', '3', '--initial-ttl', '1h']);
  const writes = [
    { type: 'increment', key: 't:stock', by: '-2', min: 0 },
    { type: 'append', key: 't:sold', value: 'x', initialTtl: '1h' },
  ];
  const refused = { code: 1, err: expect.stringContaining('outside its bounds (min 0)') };
  expect(await txn({ writes })).toMatchObject({ code: 0 });
  expect(await txn({ writes })).toMatchObject(refused);
  expect(await cluster.spawn(['incr', 't:stock', '-2', '--min', '0'])).toMatchObject(refused);
  expect((await cluster.run(['get', 't:sold'])).out).toBe('x');
});

test('expire, count and del --prefix', async () => {
  for (const key of ['p:1', 'p:2', 'q']) await cluster.run(['put', key, 'v', '--ttl', '1h']);
  await cluster.run(['expire', 'p:1', 'never']);
  expect((await cluster.run(['ttl', 'p:1'])).out).toBe('never expires');
  expect((await cluster.run(['del', '--prefix', 'p:', '--plan'])).out).toBe('would delete 2 keys');
  expect(await cluster.run(['del', '--prefix', ''])).toMatchObject({
    code: 1,
    err: expect.stringContaining('--all'),
  });
  expect((await cluster.run(['del', '--prefix', 'p:'])).out).toBe('deleted 2 keys');
  expect([(await cluster.run(['count', 'p:'])).out, (await cluster.run(['count', 'q'])).out]).toEqual([
    '0',
    '1',
  ]);
});

test('lock passes on the token and the exit code, and releases the lock', async () => {
  const run = async () => {
    const holder = start(
      'lock',
      'job',
      '--wait',
      '20s',
      '--ttl',
      '10m',
      '--',
      'sh',
      '-c',
      'echo $FLOTILLA_LOCK_TOKEN; exit 7',
    );
    return { out: await holder.line(/^\d+$/), code: (await holder.exit).code };
  };
  const [first, second] = [await run(), await run()];
  expect([first.code, second.code]).toEqual([7, 7]);
  expect(Number(second.out)).toBeGreaterThan(Number(first.out));
});

test('lock --try runs the command only if the lock is free', async () => {
  const holder = start('lock', 'busy', '--try', '--', 'sh', '-c', 'echo held; sleep 600');
  await holder.line(/^held/);
  const second = start('lock', 'busy', '--try', '--', 'true');
  expect((await second.exit).code).toBe(1);
  expect(second.err.join('\n')).toContain('the lock busy is taken');
  await holder.stop();
});

test('lock stops the command and its children when the lock is lost', async () => {
  const holder = start(
    'lock',
    'lost',
    '--ttl',
    '6s',
    '--',
    'sh',
    '-c',
    'trap "" TERM; sleep 600 & echo "pid $!"; wait',
  );
  const pid = Number((await holder.line(/^pid/)).slice(4));
  await cluster.run(['del', 'flotilla/lock/lost']);
  expect((await holder.exit).code).toBe(3);
  expect(holder.err.join('\n')).toContain('the command was stopped');
  await waitForExit(pid);
});

test.each(['SIGINT', 'SIGQUIT'] as const)(
  'after %s, lock lets the children of the command finish, and kills them when it is repeated',
  async (signal) => {
    const child = 'trap "echo cleaning" TERM; echo "pid $$"; while :; do sleep 0.1; done';
    const holder = start('lock', signal, '--ttl', '1h', '--', 'sh', '-c', 'sh -c "$0" & wait', child);
    const pid = Number((await holder.line(/^pid/)).slice(4));
    process.kill(holder.pid, 'SIGTSTP');
    process.kill(holder.pid, signal);
    await holder.line(/^cleaning/);
    await sleep(2 * SAME_SIGNAL_MS);
    process.kill(holder.pid, signal);
    await waitForExit(pid);
    expect((await holder.exit).code).toBe(143);
  },
);

/** Resolves after the next renewal of a lock. */
async function renewal(name: string): Promise<void> {
  const version = async () => (await cluster.json(['get', `flotilla/lock/${name}`]))[0]?.version;
  const before = await version();
  await until('a renewal', async () => (await version()) !== before);
}

test('lock renews the lock for as long as its command needs to stop', async () => {
  const script = 'trap "echo cleaning" TERM; trap "exit 5" USR1; echo "pid $$"; while :; do sleep 0.1; done';
  const holder = start('lock', 'slow', '--ttl', '6s', '--', 'sh', '-c', script);
  const pid = Number((await holder.line(/^pid/)).slice(4));
  holder.signal('SIGTERM');
  await holder.line(/^waiting for the command to stop/);
  // Longer than the first deadline of the watchdog.
  for (let round = 0; round < 3; round++) await renewal('slow');
  process.kill(pid, 'SIGUSR1');
  expect((await holder.exit).code).toBe(5);
});

test('a command that exits by itself releases the lock, and its background process continues', async () => {
  const holder = start('lock', 'daemon', '--', 'sh', '-c', 'sleep 600 >/dev/null 2>&1 & echo "pid $!"');
  const pid = Number((await holder.line(/^pid/)).slice(4));
  expect((await holder.exit).code).toBe(0);
  expect((await start('lock', 'daemon', '--try', '--', 'true').exit).code).toBe(0);
  expect(isAlive(pid)).toBe(true);
  process.kill(pid);
});

test('after a stop signal, the lock is held until the children of the command have ended', async () => {
  const script = `sh -c 'trap "" TERM; echo "pid $$"; exec sleep 600' & wait`;
  const holder = start('lock', 'children', '--', 'sh', '-c', script);
  const pid = Number((await holder.line(/^pid/)).slice(4));
  holder.signal('SIGTERM');
  await holder.line(/^waiting for the command to stop/);
  expect((await start('lock', 'children', '--try', '--', 'true').exit).code).toBe(1);
  process.kill(pid, 'SIGKILL');
  expect((await holder.exit).code).toBe(143);
});

test.each([
  ['SIGKILL', { signal: 'SIGKILL' }],
  ['SIGSTOP', { code: 3 }],
] as const)('the command and its children end when lock gets %s', async (signal, exit) => {
  const holder = start(
    'lock',
    signal,
    '--ttl',
    '6s',
    '--',
    'sh',
    '-c',
    'trap "" TERM; sleep 600 & echo "pid $!"; wait',
  );
  const pid = Number((await holder.line(/^pid/)).slice(4));
  await renewal(signal);
  holder.signal(signal);
  await waitForExit(pid).finally(() => holder.signal('SIGCONT'));
  expect(await holder.exit).toMatchObject(exit);
});

test.runIf(process.platform === 'linux')('lock warns if its watchdog ends', async () => {
  const script =
    'for pid in $(cat /proc/$PPID/task/$PPID/children); do [ $pid = $$ ] || kill -KILL $pid; done; exec sleep 600';
  const holder = start('lock', 'unguarded', '--', 'sh', '-c', script);
  await holder.line(/^the watchdog process has ended/);
  expect((await holder.stop()).code).toBe(143);
});

test('lock reports a command that does not exist', async () => {
  const holder = start('lock', 'absent', '--', './absent');
  expect((await holder.exit).code).toBe(1);
  expect(holder.err.join()).toContain('./absent');
});

test('a candidate takes over when the leader resigns', async () => {
  expect(await cluster.run(['elect', 'boss'])).toMatchObject({ code: 1, out: 'no leader' });
  const first = start('elect', 'boss', 'one', '--ttl', '10m');
  await first.line(/^one leads/);
  const [second, observer] = [start('elect', 'boss', 'two'), start('elect', 'boss', '--watch')];
  await observer.line(/^one leads/);
  expect((await first.stop()).code).toBe(0);
  await Promise.all([second.line(/^two leads/), observer.line(/^two leads/)]);
  expect([(await observer.stop()).code, (await second.stop()).code]).toEqual([0, 0]);
});
