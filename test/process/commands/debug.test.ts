// @module-tag release
import { readFileSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { afterAll, expect, test } from 'vitest';
import { Cluster } from '../../support/process/cluster.ts';
import { waitForExit } from '../../support/process/processes.ts';
import { removeDirectories, temporaryDirectory } from '../../support/process/resources.ts';
import { endAll } from '../../support/process/running.ts';
import { until } from '../../support/process/waits.ts';

afterAll(async () => {
  await endAll();
  removeDirectories();
});

interface Bundle {
  readonly status: { readonly health: string; readonly problems: readonly { readonly severity: string }[] };
  readonly missing: readonly string[];
  readonly config: object;
  readonly configs: readonly unknown[];
  readonly stores: Readonly<
    Record<string, { readonly transitions: readonly unknown[]; readonly metrics: readonly string[] }>
  >;
}

function read(file: string): { readonly text: string; readonly bundle: Bundle } {
  const text = gunzipSync(readFileSync(file)).toString();
  return { text, bundle: JSON.parse(text) };
}

test('a debug bundle contains diagnostics but no user data, and lists stores that are down', async () => {
  const cluster = await Cluster.start();
  expect((await cluster.run(['put', 'secret-key', 'secret-value'])).code).toBe(0);
  const whole = join(temporaryDirectory(), 'whole.json.gz');
  // Retry, because a store that stalls under load from other tests is correctly reported as missing.
  const bundled = await until('a bundle of a healthy cluster', async () => {
    rmSync(whole, { force: true });
    const result = await cluster.run(['debug', 'bundle', '--out', whole]);
    const { status, missing } = read(whole).bundle;
    return status.health === 'healthy' && missing.length === 0 ? result : undefined;
  });
  expect([bundled.code, bundled.err]).toEqual([0, '']);
  expect(bundled.out).toContain(`read with: gunzip -c ${whole}`);
  expect(bundled.out).not.toContain('Missing');
  expect(statSync(whole).mode & 0o077).toBe(0);
  const { text, bundle } = read(whole);
  expect(text).not.toContain('secret');
  expect(text).not.toContain(Buffer.from('secret-key').toString('hex'));
  expect(bundle).toMatchObject({
    format: 1,
    moves: expect.any(Array),
    config: { number: expect.any(Number), groups: [{ gid: 1 }, { gid: 2 }] },
  });
  // Ignore advice, which may report a disk that is slow because of other tests.
  expect(bundle.status.problems.filter(({ severity }) => severity !== 'advice')).toEqual([]);
  expect(bundle.configs.length).toBeGreaterThan(2);
  for (const id of ['s1', 's2', 's3']) {
    const { transitions, metrics } = bundle.stores[id] ?? {};
    expect(transitions).toMatchObject([{ gid: 0 }, { gid: 1 }, { gid: 2 }]);
    expect(metrics?.some((line) => line.startsWith('flotilla_'))).toBe(true);
  }

  const printed = await cluster.spawn(['debug', 'bundle', '--out', '-']);
  expect([printed.code, printed.err]).toEqual([0, '']);
  expect(JSON.parse(gunzipSync(printed.bytes).toString())).toMatchObject({
    format: 1,
    config: bundle.config,
  });

  const { pid } = cluster.store('s3');
  process.kill(pid, 'SIGKILL');
  await waitForExit(pid);
  await until('that the cluster misses a store', async () =>
    (await cluster.run(['status'])).code === 2 ? true : undefined,
  );
  const partly = join(temporaryDirectory(), 'partly.json.gz');
  const [result] = await cluster.json(['debug', 'bundle', '--out', partly]);
  expect(result).toEqual({
    file: partly,
    bytes: statSync(partly).size,
    missing: ['store s3: not responding'],
  });
  expect(read(partly).bundle).toMatchObject({ status: { health: 'degraded' }, missing: result?.missing });
});
