// @module-tag release
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Cluster } from '../../support/process/cluster.ts';
import { Proxies } from '../../support/process/proxies.ts';
import { removeDirectories, temporaryDirectory } from '../../support/process/resources.ts';
import { commandLine, endAll, flotilla, type Result, Running } from '../../support/process/running.ts';
import { until } from '../../support/process/waits.ts';

// The diagnostic commands must report each fault and its fix. The tests share one cluster and restore its
// health.

const proxies = new Proxies();
let cluster: Cluster;
/** Also those of stopped stores. */
let endpoints: readonly string[];

function run(...args: readonly string[]): Promise<Result> {
  return flotilla([...args, '--endpoints', endpoints.join(',')]);
}

/** Polls `doctor` until its output matches, because stores take time to detect faults. */
function diagnosis(pattern: RegExp): Promise<Result> {
  return until(`a diagnosis like ${pattern}`, async () => {
    const found = await run('doctor');
    return pattern.test(found.out) ? found : undefined;
  });
}

/**
 * Waits until `doctor`, `status` and `top` all report the fault, and returns the result of `doctor`. They run
 * concurrently because some symptoms last only a few seconds.
 */
async function waitForAllToReport(doctor: RegExp, others: RegExp): Promise<Result> {
  const top = new Running(['top', '--json', '--interval', '100ms', '--endpoints', endpoints.join(',')]);
  const status = until(`a status like ${others}`, async () => {
    const { code, out } = await run('status');
    return code === 2 && others.test(out) ? true : undefined;
  });
  const [found] = await Promise.all([diagnosis(doctor), status, top.line(others)]);
  await top.stop('SIGINT');
  return found;
}

beforeAll(async () => {
  cluster = await Cluster.bootstrap({ shards: 8, proxies });
  endpoints = cluster.endpoints;
  expect((await run('join', '1', '--stores', cluster.ids.join(','))).code).toBe(0);
  await diagnosis(/^Healthy/);
});

afterAll(async () => {
  proxies.close();
  await endAll();
  removeDirectories();
});

describe('doctor, status and top', () => {
  test('report a one-way partition without marking a store as down', async () => {
    proxies.hold('s1', 's2');
    const { out, code } = await waitForAllToReport(
      /^The network from store s1 to store s2 is cut or very slow in this direction/m,
      /the network from store s1 to store s2 is cut or very slow in this direction/i,
    );
    expect(code).toBe(2);
    expect(out).toContain('stores: 3 of 3 up');
    proxies.release();
    await diagnosis(/^Healthy/);
  });

  test('distinguish a suspended process from one that has exited', async () => {
    process.kill(cluster.store('s3').pid, 'SIGSTOP');
    const hanging = await waitForAllToReport(/^Store s3 .* hangs\.$/m, /store s3 \S+ hangs/i);
    expect(hanging.out).toMatch(/it has sent nothing for \d+ s/);
    process.kill(cluster.store('s3').pid, 'SIGCONT');
    await diagnosis(/^Healthy/);

    await cluster.kill('s3');
    const { out, code } = await waitForAllToReport(
      /^Store s3 .* does not answer\.$/m,
      /store s3 \S+ does not answer/i,
    );
    expect(code).toBe(2);
    expect(out).toMatch(
      /^ {4}flotilla store --id s3 --listen \S+ --data "\$\{DATA_OF_s3:\?.+\}" --join \S+,\S+$/m,
    );
    await cluster.revive('s3');
    await diagnosis(/^Healthy/);
  });
});

test('top --json prints one status per line until interrupted', async () => {
  const top = new Running(['top', '--json', '--interval', '100ms', '--endpoints', endpoints.join(',')]);
  await until('three looks', () => (top.out.length >= 3 ? true : undefined));
  expect(await top.stop('SIGINT')).toEqual({ code: 0, signal: undefined });
  const [first, second] = top.out.map((line) => JSON.parse(line));
  expect(first).toMatchObject({ health: 'healthy', stores: [{ up: true }, { up: true }, { up: true }] });
  expect(second.atMs).toBeGreaterThan(first.atMs);
});

/** Returns `unshare` arguments that run a shell command with a small private tmpfs mounted at `place`. */
function onSmallDisk(place: string, line: string): readonly string[] {
  const mount = `mount -t tmpfs -o size=200m none ${place} && ${line}`;
  return ['--user', '--map-root-user', '--mount', 'sh', '-c', mount];
}
const canMount = spawnSync('unshare', onSmallDisk('/mnt', 'true')).status === 0;

// This test must run last, because the store's data is lost with the tmpfs.
test.skipIf(!canMount)('status, top and doctor report a full disk (requires mounting a tmpfs)', async () => {
  await cluster.terminate('s3');
  const { args, data } = cluster.store('s3');
  const place = temporaryDirectory();
  const words = args.map((word) => (word === data ? join(place, 's3') : word));
  const copy = `cp -r ${data} ${place}/ && exec ${commandLine(words)}`;
  const small = new Running(onSmallDisk(place, copy), { file: 'unshare' });
  await small.line(/^store s3 listens/);
  const full = /disk of store s3 is full: groups that it leads refuse writes/;
  const { out, code } = await waitForAllToReport(full, full);
  expect(code).toBe(2);
  expect(out).toMatch(/\d+ (B|[KM]iB) of 200 MiB are free/);
  // The other stores still accept writes.
  expect((await run('put', 'key', 'value')).code).toBe(0);
});
