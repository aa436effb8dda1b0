import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import type { Entry } from '@flotilla/base';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { openLog } from '../wal/test-harness.ts';
import { LmdbEnvironment } from './environment.ts';
import { describeFlags } from './flags.ts';
import { openState, type TemporaryDirectory, temporaryDirectory } from './test-harness.ts';

/** Faults on real files, in child processes. `ulimit -f` makes writes beyond a size fail like disk errors. */

let directory: TemporaryDirectory;
beforeEach(() => {
  directory = temporaryDirectory();
});
afterEach(() => directory.remove());

const harness = JSON.stringify(join(import.meta.dirname, 'test-harness.ts'));
const logHarness = JSON.stringify(join(import.meta.dirname, '../wal/test-harness.ts'));
const nodeArguments = ['--conditions=flotilla-source', '--input-type=module'];
const group = { gid: 1, incarnation: 1 };

const logWriter = `
  const { openLog } = await import(${logHarness});
  const store = await openLog(process.argv[1] + '/wal');
  const group = ${JSON.stringify(group)};
  const confState = { voters: [1], votersOutgoing: [], learners: [], learnersNext: [], autoLeave: false };
  const replica = { group, raftId: 1, generation: 1, start: { index: 0, term: 0, confState }, removed: false };
  store.commit([{ group, replica }], () => undefined);
  let index = 0;
  const commit = (bytes, done) => {
    const entry = { index: ++index, term: 1, kind: 0, data: new Uint8Array(bytes).fill(index) };
    const { index: mine } = entry;
    store.commit([{ group, entries: [entry], hardState: { term: 1, vote: 1, commit: mine } }], (failure) => done(failure, mine));
  };
`;

const stateWriter = `
  const { openState } = await import(${harness});
  const store = await openState(process.argv[1]);
  let round = 0;
  const commit = (bytes, done) => {
    const mine = ++round;
    // Two keys that must never differ, and keys of new owners, whose slices grow the catalog.
    const owned = Array.from({ length: 20 }, (_, at) => [3, mine >> 8, mine & 255, at, ...new Array(1_800).fill(1)]);
    for (const key of owned) store.put(new Uint8Array(key), new Uint8Array(1));
    for (const key of [[1], [2]])
      store.put(new Uint8Array(key), new Uint8Array(new Float64Array([mine, ...new Array(bytes >> 3).fill(0)]).buffer));
    store.commit((failure) => done(failure, mine));
  };
`;

const untilFailure = `
  let acked = 0;
  let failures = 0;
  const again = () => commit(20_000, (failure, mine) => {
    if (failure === undefined && failures > 0) console.log('a commit succeeded after a failure');
    if (failure === undefined) acked = mine;
    else failures++;
    if (failures < 6) again();
    else { console.log(JSON.stringify({ acked, failures, message: failure.message })); process.exit(70); }
  });
  again(); again(); again();
`;

function runUntilDiskFails(writer: string, fileKibMax: number): { acked: number; message: string } {
  // Only the soft limit, in blocks of 1 KiB, and only for this child.
  const { stdout, status, stderr } = spawnSync(
    'bash',
    [
      '-c',
      `ulimit -f ${fileKibMax}; exec "$@"`,
      'limited',
      process.execPath,
      ...nodeArguments,
      '-e',
      writer + untilFailure,
      directory.path,
    ],
    { encoding: 'utf8' },
  );
  expect(stderr, stdout).not.toContain('UnhandledPromiseRejection');
  expect(status, stderr).toBe(70);
  return JSON.parse(stdout) as { acked: number; message: string };
}

test('after a failed log commit all later ones fail, and acknowledged ones survive', async () => {
  const { acked, message } = runUntilDiskFails(logWriter, 3_000);
  expect(acked).toBeGreaterThan(20);
  expect(message).toMatch(/commit \d+ to .*wal failed: Error: EFBIG/);
  const store = await openLog(join(directory.path, 'wal'));
  expect(store.damaged()).toEqual([]);
  const { last } = store.span(group);
  expect(last).toBe(acked);
  expect(store.entries(group, 1, last + 1, 1e9)).toHaveLength(last);
  expect(store.hardState(group)?.commit).toBe(last);
  await store.close();
});

test('a failed catalog commit leaves no partial writes, and all later ones fail', async () => {
  const { acked, message } = runUntilDiskFails(stateWriter, 2_000);
  expect(acked).toBeGreaterThan(2);
  expect(message).toMatch(/the catalog in .*state cannot grow: .*EFBIG/);
  const store = await openState(directory.path);
  const round = (key: number[]): number | undefined => {
    const value = store.get(new Uint8Array(key));
    return value && new DataView(value.buffer, value.byteOffset).getFloat64(0, true);
  };
  expect(round([1])).toBe(acked);
  expect(round([2])).toBe(acked);
  await store.close();
});

test('acknowledged commits of log and state survive kill -9 under load', async () => {
  const script = `
    ${logWriter}
    const log = commit;
    const report = (what) => (failure, mine) => { process.stdout.write(what + mine + '\\n'); };
    const keep = (what, next) => () => next(700, (failure, mine) => { report(what)(failure, mine); keep(what, next)(); });
    {
      ${stateWriter.replaceAll('store', 'stateStore')}
      for (let count = 0; count < 4; count++) { keep('L', log)(); keep('S', commit)(); }
    }
  `;
  let last = 0;
  for (let round = 0; round < 4; round++) {
    const child = spawn(process.execPath, [...nodeArguments, '-e', script, directory.path], {
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    let output = '';
    let errors = '';
    child.stdout.on('data', (data: Buffer) => {
      output += data.toString();
    });
    child.stderr.on('data', (data: Buffer) => {
      errors += data.toString();
    });
    // Time the kill from the first acknowledgement, because startup is slow on a busy machine.
    const closed = once(child, 'close');
    await Promise.race([once(child.stdout, 'data'), closed]);
    setTimeout(() => child.kill('SIGKILL'), 150 + round * 130);
    await closed;
    expect(errors).toBe('');
    const acked = (what: string): number =>
      Math.max(
        0,
        ...output.split('\n').flatMap((line) => (line.startsWith(what) ? [Number(line.slice(1))] : [])),
      );
    expect(acked('L') + acked('S')).toBeGreaterThan(0);
    const store = await openLog(join(directory.path, 'wal'));
    expect(store.damaged()).toEqual([]);
    last = store.span(group).last;
    expect(last).toBeGreaterThanOrEqual(acked('L'));
    const found: Entry[] = [];
    while (found.length < last) found.push(...store.entries(group, found.length + 1, last + 1, 1e9));
    expect(found.map((entry) => entry.data[0])).toEqual(
      Array.from({ length: last }, (_, at) => (at + 1) % 256),
    );
    await store.close();
    const state = await openState(directory.path);
    const value = (key: number[]): number => {
      const bytes = state.get(new Uint8Array(key)) ?? new Uint8Array(8);
      return new DataView(bytes.buffer, bytes.byteOffset).getFloat64(0, true);
    };
    expect(value([1])).toBeGreaterThanOrEqual(acked('S'));
    expect(value([2])).toBe(value([1]));
    await state.close();
    directory.remove();
    directory = temporaryDirectory();
  }
});

test('the environment runs with exactly the flags of rule L1', async () => {
  const environment = new LmdbEnvironment(join(directory.path, 'flags'));
  expect(environment.flags().wrong).toEqual([]);
  await environment.close();
  expect(describeFlags(0x800 | 0x1000).wrong).toEqual(['overlappingSync']);
  expect(describeFlags(0).wrong).toEqual(['no safeRestore']);
  expect(describeFlags(0x800 | 0x10_0000 | 0x1_0000).wrong).toEqual(['noSync', 'mapAsync']);
});

test('a commit is not visible to a snapshot before it is durable', async () => {
  const store = await openState(directory.path);
  store.put(new Uint8Array([1]), new Uint8Array([1]));
  const order: string[] = [];
  await new Promise<void>((resolve) => {
    store.commit(() => {
      order.push('durable');
      resolve();
    });
    const snapshot = store.snapshot();
    order.push(snapshot?.get(new Uint8Array([1])) === undefined ? 'invisible' : 'visible');
    snapshot?.close();
  });
  expect(order).toEqual(['invisible', 'durable']);
  await store.close();
});

test.each([0, 2])('the process can exit %i turns after a catalog transaction has begun', async (turns) => {
  const script = `
    ${stateWriter}
    for (let at = 0; at < 1_000; at++)
      store.put(new Uint8Array([9, at >> 8, at & 255, ...new Array(14).fill(0)]), new Uint8Array(8));
    const { LmdbWriter } = await import(${JSON.stringify(new URL('writer.ts', import.meta.url))});
    const original = LmdbWriter.prototype.commit;
    const exitAfter = (turns) => setImmediate(() => (turns === 0 ? process.exit(70) : exitAfter(turns - 1)));
    LmdbWriter.prototype.commit = function (write) {
      exitAfter(${turns});
      return original.call(this, write);
    };
    store.commit(() => {});
  `;
  const { status, stderr } = spawnSync(process.execPath, [...nodeArguments, '-e', script, directory.path], {
    encoding: 'utf8',
    timeout: 20_000,
    killSignal: 'SIGKILL',
  });
  expect(status, stderr).toBe(70);
  const store = await openState(directory.path);
  const keys = [0, 999].map((at) => new Uint8Array([9, at >> 8, at & 255, ...new Array(14).fill(0)]));
  expect(new Set(keys.map((key) => store.get(key) === undefined)).size).toBe(1);
  await store.close();
});
