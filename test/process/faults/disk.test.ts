import { join } from 'node:path';
import { connect, type Db } from '@flotilla/client';
import { afterAll, expect, test } from 'vitest';
import { freePorts, removeDirectories, temporaryDirectory } from '../../support/process/resources.ts';
import { commandLine, endAll, flotilla, Running } from '../../support/process/running.ts';
import { until } from '../../support/process/waits.ts';

// Simulates a full disk with a file size limit (`ulimit -f`) on one store.

afterAll(async () => {
  await endAll();
  removeDirectories();
});

const BLOCKS = 8_000;
const CONCURRENCY = 50;

/** Writes until a write fails. Returns the acknowledged keys. */
async function writeUntilFailure(db: Db): Promise<string[]> {
  const acknowledged: string[] = [];
  for (let round = 0, failed = false; !failed; round++) {
    const keys = Array.from({ length: CONCURRENCY }, (_, at) => `told/${round}/${at}`);
    const puts = keys.map((key) => db.put(key, 'x'.repeat(500)).then(() => acknowledged.push(key)));
    failed = (await Promise.allSettled(puts)).some(({ status }) => status === 'rejected');
    // Otherwise these writes could fill the disk before the `load` process has started.
    if (round === 0) await until('the load, or the end of the store', () => db.get('disk/0').catch(String));
  }
  return acknowledged;
}

test('a full disk stops the store with exit code 70 and loses no acknowledged write', async () => {
  const data = join(temporaryDirectory(), 's1');
  const address = `127.0.0.1:${await freePorts(1)}`;
  const args = [
    'store',
    '--id',
    's1',
    '--data',
    data,
    '--listen',
    address,
    '--bootstrap',
    's1',
    '--shards',
    '8',
  ];
  const endpoint = ['--endpoints', address];
  const limited = `trap '' XFSZ; ulimit -f ${BLOCKS}; exec ${commandLine(args)}`;
  const store = new Running(['-c', limited], { file: 'sh' });
  await store.line(/^store s1 is ready/);
  expect((await flotilla(['join', '1', '--stores', 's1', ...endpoint])).code).toBe(0);

  const lines = Array.from({ length: 20_000 }, (_, at) =>
    JSON.stringify({ key: `disk/${at}`, value: 'x'.repeat(500) }),
  );
  const db = await connect({ endpoints: [address], timeoutMs: 6_000 });
  const writes = writeUntilFailure(db);
  const load = flotilla(['load', '-', '--json', '--timeout', '6s', ...endpoint], { input: lines.join('\n') });
  expect(await store.exit).toEqual({ code: 70, signal: undefined });
  expect(store.err.some((line) => line.includes('"event":"fatal"'))).toBe(true);
  const { code, out, err } = await load;
  expect(code).toBe(3);
  const { stored, complete } = JSON.parse(out);
  expect(complete).toBe(false);
  expect(stored).toBeGreaterThan(0);
  // The outage is reported once, not once per in-flight write.
  expect(err.split('\n').length).toBeLessThan(6);

  const acknowledged = await writes;
  expect(acknowledged.length).toBeGreaterThan(0);
  await db.close();

  const again = new Running(args);
  await again.line(/^store s1 is ready/);
  // Compare keys, not counts: unacknowledged writes that survived must not mask lost ones.
  const scan = await flotilla(['scan', 'told/', '--keys', ...endpoint]);
  const found = new Set(scan.out.split('\n'));
  expect(acknowledged.filter((key) => !found.has(key))).toEqual([]);
  await again.stop();
});
