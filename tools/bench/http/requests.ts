import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Db } from '../../../packages/client/src/index.ts';
import type { Json } from '../../../test/support/process/http.ts';
import { temporaryDirectory } from '../../../test/support/process/resources.ts';
import { until } from '../../../test/support/process/waits.ts';
import type { EtcdCluster } from '../etcd/cluster.ts';
import { closedLoop } from '../lib/closed-loop.ts';
import { outputOf } from '../lib/external.ts';
import type { Measurement } from '../lib/load.ts';

/** Puts and gets of the same records in both systems. */

type Entry = readonly [key: string, value: string];
const entries = Array.from(
  { length: 10_000 },
  (_, at): Entry => [`bench/${at}`, randomBytes(96).toString('base64')],
);
const ETCD_TRANSACTION_PUTS = 100;

export type Run = (
  connections: number,
  seconds: number,
) => Promise<Pick<Measurement, 'opsPerSecond' | 'p50Ms'>>;
export type Runs = Readonly<Record<'put' | 'get', Run>>;

function wrk(url: string, bodyOf: (entry: Entry) => object): Run {
  const file = join(temporaryDirectory(), 'bodies');
  writeFileSync(file, entries.map((entry) => JSON.stringify(bodyOf(entry))).join('\n'));
  const script = join(import.meta.dirname, 'load.lua');
  return async (connections, seconds) => {
    const output = await outputOf('wrk', [
      '-t1',
      `-c${connections}`,
      `-d${seconds}s`,
      '--timeout=30s',
      '-s',
      script,
      url,
      '--',
      file,
    ]);
    const result = JSON.parse(output.slice(output.lastIndexOf('{')));
    if (result.errors > 0) throw new Error(`requests to ${url} failed:\n${output}`);
    return result;
  };
}

export async function prepareFlotilla(db: Db, url: string): Promise<Runs & { readonly nativePut: Run }> {
  await db.putMany(entries);
  return {
    put: wrk(`${url}/v1/put`, ([key, value]) => ({ key, value })),
    get: wrk(`${url}/v1/get`, ([key]) => ({ key })),
    nativePut: (callers, seconds) =>
      closedLoop(callers, { warmupSeconds: 0, seconds }, (random) =>
        db.put(...(entries[random(entries.length)] as Entry)),
      ),
  };
}

async function post(url: string, body: object): Promise<Json> {
  const response = await fetch(url, { method: 'POST', body: JSON.stringify(body) });
  if (!response.ok) throw new Error(`${url}: ${await response.text()}`);
  return response.json();
}

function leaderOf({ endpoints }: EtcdCluster): Promise<string> {
  return until('a leader of etcd', async () => {
    const states = await Promise.all(
      endpoints.map((url) => post(`${url}/v3/maintenance/status`, {}).catch(() => {})),
    );
    return endpoints[
      states.findIndex((state) => state !== undefined && state.leader === state.header.member_id)
    ];
  });
}

const putOf = ([key, value]: Entry): object => ({ key: btoa(key), value: btoa(value) });

export async function fillEtcd(cluster: EtcdCluster): Promise<void> {
  const leader = await leaderOf(cluster);
  for (let at = 0; at < entries.length; at += ETCD_TRANSACTION_PUTS) {
    const success = entries
      .slice(at, at + ETCD_TRANSACTION_PUTS)
      .map((entry) => ({ requestPut: putOf(entry) }));
    await post(`${leader}/v3/kv/txn`, { success });
  }
}

/** Uses the JSON gateway of the leader. */
export async function prepareEtcd(cluster: EtcdCluster): Promise<Runs> {
  const leader = await leaderOf(cluster);
  return {
    put: wrk(`${leader}/v3/kv/put`, putOf),
    get: wrk(`${leader}/v3/kv/range`, ([key]) => ({ key: btoa(key) })),
  };
}
