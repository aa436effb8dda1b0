import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect } from '@flotilla/client';
import type { LogFields, LogLevel } from '@flotilla/ports';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { loadConfig } from './config/load.ts';
import { type RunningStore, startStore } from './start-store.ts';

let directory: string;
let stores: RunningStore[];
/** Called for each log line. */
let onLine: (event: string) => void;
const lines: { level: LogLevel; event: string; fields: LogFields }[] = [];

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'flotilla-server-'));
  stores = [];
  lines.length = 0;
  onLine = () => {};
});

afterEach(async () => {
  await Promise.all(stores.map((store) => store.stopNow()));
  rmSync(directory, { recursive: true });
});

async function start(flags: Record<string, string> = {}): Promise<RunningStore> {
  const given = {
    id: 's1',
    data: join(directory, 's1'),
    listen: '127.0.0.1:0',
    bootstrap: 's1',
    shards: '4',
  };
  const { config } = loadConfig({ flags: { ...given, ...flags }, environment: {}, file: undefined });
  const store = await startStore(config, {
    log: {
      log: (level, event, fields) => {
        lines.push({ level, event, fields });
        onLine(event);
      },
    },
    onFatal: (reason) => {
      throw new Error(reason);
    },
  });
  stores.push(store);
  return store;
}

async function ready(store: RunningStore): Promise<void> {
  while (!store.node.readiness().ready) await new Promise((resolve) => setTimeout(resolve, 10));
}

const get = (store: RunningStore, path: string) => fetch(`http://${store.address}${path}`);

describe('a store with real adapters', () => {
  test('bootstraps a cluster and keeps its data and identity across a restart on another port', async () => {
    const first = await start();
    await ready(first);
    const before = await connect(first.address);
    await before.admin.join({ 1: ['s1'] });
    await before.put('kept', 'value');
    const { clusterId } = first.node;
    await before.close();
    await first.stop();
    const second = await start();
    expect(second.node.clusterId).toBe(clusterId);
    await using after = await connect(second.address);
    expect((await after.get('kept'))?.text()).toBe('value');
    // The controller learns the new address shortly afterwards.
    let known: string[] = [];
    while (!known.includes(second.address)) {
      known = (await after.admin.config()).stores.map(({ address }) => address);
    }
    expect(known).toEqual([second.address]);
  });

  test('serves probes, metrics and status on its WebSocket port', async () => {
    const store = await start();
    expect(await (await get(store, '/startupz')).text()).toBe('started\n');
    expect(await (await get(store, '/livez')).text()).toBe('ok\n');
    await ready(store);
    const probe = await get(store, '/readyz');
    expect([probe.status, await probe.text()]).toEqual([200, 'ready\n']);
    const metrics = await (await get(store, '/metrics')).text();
    expect(metrics).toMatch(/^flotilla_groups_led 1$/m);
    expect(metrics).toMatch(/^process_resident_memory_bytes /m);
    const status = (await (await get(store, '/api/status')).json()) as Record<string, unknown>;
    expect(status).toMatchObject({ storeId: 's1', address: store.address, ready: true, configNumber: 1 });
    expect((await get(store, '/client')).status).toBe(426);
    const head = await fetch(`http://${store.address}/readyz`, { method: 'HEAD' });
    expect([head.status, await head.text()]).toEqual([200, '']);
  });

  test('is live but not ready while it waits for the other bootstrap stores', async () => {
    const store = await start({ bootstrap: 's1,s2,s3' });
    expect((await get(store, '/livez')).status).toBe(200);
    const probe = await get(store, '/readyz');
    expect(probe.status).toBe(503);
    expect(await probe.text()).toBe('not ready\n- this store belongs to no cluster yet\n');
  });

  test('keeps its incarnation across a restart before bootstrap', async () => {
    for (let run = 0; run < 2; run++) await (await start({ bootstrap: 's1,s2,s3' })).stopNow();
    const [first, second] = lines.filter(({ event }) => event === 'store-started');
    expect(second?.fields).toMatchObject({ clusterId: '', incarnation: first?.fields.incarnation });
  });

  test('joins if it is not in the bootstrap list', async () => {
    const first = await start();
    await ready(first);
    const second = await start({
      id: 's2',
      data: join(directory, 's2'),
      bootstrap: 's1',
      join: first.address,
    });
    await ready(second);
    expect(second.node.clusterId).toBe(first.node.clusterId);
  });

  test('refuses a directory with other founders, unless its list is unchanged', async () => {
    const tried = await start();
    await ready(tried);
    await tried.stop();
    const refusal = /bootstrapped by s1, but --bootstrap also names s2 and s3\. To create a new cluster/;
    for (let run = 0; run < 2; run++) await expect(start({ bootstrap: 's1,s2,s3' })).rejects.toThrow(refusal);
    await (await start({ bootstrap: '' })).stopNow();
    await expect(start({ bootstrap: 's1,s2,s3' })).rejects.toThrow(refusal);

    // Version 0.8.0 did not record its list.
    rmSync(join(directory, 's1', 'bootstrap'));
    for (const bootstrap of ['s1,s2,s3', 's3,s2,s1']) await (await start({ bootstrap })).stopNow();
    await expect(start({ bootstrap: 's1,s2' })).rejects.toThrow('also names s2.');
  });

  test('leaves nothing open when it cannot start', async () => {
    const store = await start();
    const taken = store.address;
    const other = { id: 's2', data: join(directory, 's2'), bootstrap: 's2' };
    await expect(start({ ...other, listen: taken })).rejects.toThrow(
      /cannot listen on 127\.0\.0\.1:\d+: another process uses the port/,
    );
    await expect(start()).rejects.toThrow(/in use/);
    // The failed start released its directory.
    await start(other);
  });

  test('persists its identity when stopped during bootstrap', async () => {
    const stopped = new Promise<void>((resolve) => {
      onLine = (event) => {
        if (event === 'cluster-founding') void stores[0]?.stopNow().then(resolve);
      };
    });
    await start();
    await stopped;
    expect(lines.map(({ event }) => event)).toContain('cluster-joined');
    const again = await start();
    expect(again.node.clusterId).not.toBe('');
    await ready(again);
  });

  test('stops once when stop is called repeatedly', async () => {
    const store = await start();
    await ready(store);
    await Promise.all([store.stop(), store.stop(), store.stopNow()]);
    expect(lines.filter(({ event }) => event === 'store-stopped')).toHaveLength(1);
    await expect(get(store, '/livez')).rejects.toThrow();
  });
});
