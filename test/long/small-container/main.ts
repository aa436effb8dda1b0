// Three stores with default settings, each under a real memory limit, through a snapshot, shard moves and overload.
// No store may be killed, and no acknowledged write may be lost.
//
//   npm run test:long -- small-container [--mebibytes 512] [--seconds 20] [--timeout S] [--port N] [--package DIR]
//     [--tls] [--value-bytes N]

import assert from 'node:assert/strict';
import { createHash, randomBytes } from 'node:crypto';
import { must } from '@flotilla/base';
import { connect, type Db } from '@flotilla/client';
import { withCleanUp } from '../../../tools/bench/lib/clean-up.ts';
import { positiveOption, printLine, readOptions } from '../../../tools/bench/lib/program.ts';
import { MemoryLimit } from '../../../tools/bench/slices/memory-limit.ts';
import { bundledCommand } from '../../support/process/bundled-command.ts';
import { createCertificates } from '../../support/process/certificates.ts';
import { Cluster } from '../../support/process/cluster.ts';
import { leaderOf, settled } from '../../support/process/shards.ts';
import { health, pause } from '../../support/process/waits.ts';
import { Containers } from './containers.ts';
import { openMirrors } from './mirrors.ts';
import { Writers } from './writers.ts';

const MIB = 2 ** 20;
const SKIPPED = 77;
const RECORDS = 25_000;
const RECORD_BYTES = 4_000;
const LOADERS = 64;
const CLIENTS = 128;
const IDLE_WATCHERS = 300;
/** By default, their values together are as large as the container. */
const LARGE_CALLERS = 512;
/** Each client then awaits more replies than its socket holds. */
const UNREAD_BATCHES = 6;
const SEND_MS = 5;
const STALL_MS = 4_000;
const SAMPLE_MS = 50;
const TIMEOUT_MS = 300_000;

const options = readOptions('Runs a cluster in small containers through a snapshot, moves and overload.', {
  mebibytes: { fallback: '512', help: 'memory limit of each store, including its page cache' },
  seconds: { fallback: '20', help: 'duration of each kind of overload' },
  timeout: { fallback: '', help: 'seconds per call during overload; long ones fill the queue of requests' },
  'value-bytes': { fallback: `${MIB}`, help: 'size of the values during overload' },
  tls: { fallback: false, help: `uses TLS, and keeps ${IDLE_WATCHERS} idle mirrors open during overload` },
  port: { fallback: '', help: 'port of the first store (default: a free one)' },
  package: { fallback: '', help: 'an installed package to run instead of the working tree' },
});
const overloadMs = 1_000 * positiveOption(options, 'seconds');
const valueBytes = positiveOption(options, 'value-bytes');
const clientOptions = options.timeout === '' ? {} : { timeoutMs: 1_000 * positiveOption(options, 'timeout') };

function limitOrSkip(bytes: number): MemoryLimit {
  try {
    return new MemoryLimit(bytes);
  } catch (error) {
    printLine(`skipped: cannot create a cgroup (${error}). See "Large data" in tools/bench/README.md.`);
    return process.exit(SKIPPED);
  }
}

const limit = limitOrSkip(positiveOption(options, 'mebibytes') * MIB);
const containers = new Containers(await bundledCommand(options.package), limit);
const certificates = options.tls ? await createCertificates() : undefined;
const flags = certificates?.flags ?? [];
const tls = certificates && { tls: certificates.tls };
const exit = Promise.withResolvers<never>();

/** Runs a step, and reports the peak of memory. Fails as soon as a store exits. */
async function step(name: string, work: () => Promise<unknown>): Promise<void> {
  let peak = 0;
  const sampler = setInterval(() => {
    peak = Math.max(peak, containers.largestMebibytes());
  }, SAMPLE_MS);
  try {
    await Promise.race([work(), exit.promise]);
  } finally {
    clearInterval(sampler);
    printLine(
      `${(performance.now() / 1_000).toFixed(0).padStart(4)} s  ${name}: at most ${peak} MiB anonymous`,
    );
  }
}

function valueAt(record: number): Buffer {
  return createHash('shake128', { outputLength: RECORD_BYTES }).update(`${record}`).digest();
}

async function forEachRecord(visit: (key: string, value: Buffer) => Promise<unknown>): Promise<void> {
  let next = 0;
  const loader = async (): Promise<void> => {
    for (let record = next++; record < RECORDS; record = next++)
      await visit(`record/${record}`, valueAt(record));
  };
  await Promise.all(Array.from({ length: LOADERS }, loader));
}

function checkRecords(db: Db): Promise<void> {
  return forEachRecord(async (key, value) => assert(value.equals(must(await db.get(key), key).value), key));
}

async function followerOf(cluster: Cluster, db: Db): Promise<string> {
  const leader = await leaderOf(db, 1);
  return must(
    cluster.ids.find((id) => id !== leader),
    'a follower',
  );
}

/** Starts a store that has missed more than the logs keep. */
async function catchUp(cluster: Cluster, id: string): Promise<void> {
  await cluster.revive(id);
  await cluster.store(id).line(/"snapshot-installed"/);
  await health({ run: (args) => cluster.run([...args, ...flags]) }, 'Healthy');
}

/** Each client makes one call, because a store throttles a connection until its first valid request. */
async function connectClients({ endpoints }: Cluster): Promise<Db[]> {
  const clients: Db[] = [];
  // Hundreds of simultaneous TLS handshakes would time out on a small machine.
  while (clients.length < CLIENTS) {
    const client = await connect({ endpoints, ...tls, connectTimeoutMs: TIMEOUT_MS, ...clientOptions });
    clients.push(client);
    await client.get('absent', { timeout: TIMEOUT_MS });
  }
  return clients;
}

/** Each client receives one large value, and then only watches. */
async function attachWatchers({ endpoints }: Cluster, db: Db, watchers: AsyncDisposableStack): Promise<void> {
  await db.put('watched', randomBytes(MIB));
  const dial = { endpoints, ...tls, timeout: TIMEOUT_MS };
  watchers.use(await openMirrors({ options: dial, prefix: 'watched', count: IDLE_WATCHERS }));
}

/** Sends batches of reads from each client to a frozen leader. Then blocks this process while the leader replies. */
async function leaveRepliesUnread(cluster: Cluster, db: Db): Promise<void> {
  await db.put('unread', randomBytes(valueBytes));
  // The kernel enlarges the buffers of a socket that has been busy, so new connections are needed.
  const clients = await connectClients(cluster);
  const { pid } = cluster.store(await leaderOf(db, 1));
  const reads: Promise<unknown>[] = [];
  process.kill(pid, 'SIGSTOP');
  for (let batch = 0; batch < UNREAD_BATCHES; batch++) {
    // A client with batches in flight sends another only if it is large enough.
    for (let read = 0; read < 2 + 2 ** batch; read++)
      reads.push(Promise.allSettled(clients.map((client) => client.get('unread'))));
    await pause(SEND_MS);
  }
  process.kill(pid, 'SIGCONT');
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, STALL_MS);
  await Promise.all(reads);
  await Promise.all(clients.map((client) => client.close()));
}

async function overload(cluster: Cluster, db: Db, large: Writers): Promise<void> {
  const clients = await connectClients(cluster);
  await step('overload with writes', () => large.writeDuring(clients, pause(overloadMs)));
  await step('overload with reads', () => large.readDuring(clients, pause(overloadMs)));
  await step('overload with unread replies', () => leaveRepliesUnread(cluster, db));
  await step('overload with a stalled follower', async () => {
    const { pid } = cluster.store(await followerOf(cluster, db));
    process.kill(pid, 'SIGSTOP');
    const resumed = pause(overloadMs / 2).then(() => process.kill(pid, 'SIGCONT'));
    await large.writeDuring(
      clients,
      resumed.then(() => pause(overloadMs / 2)),
    );
  });
  await Promise.all(clients.map((client) => client.close()));
  printLine(
    `        ${large.acknowledgedCalls} large calls succeeded, and these failed: ${JSON.stringify(large.failedCalls)}`,
  );
}

await withCleanUp(async () => {
  const cluster = await Cluster.bootstrap({
    binary: containers,
    ...(certificates && { envOf: certificates.envOf }),
    onFailure: exit.reject,
    ...(options.port !== '' && { port: positiveOption(options, 'port') }),
  });
  await cluster.json(['join', '1', '2', '--wait', ...flags]);
  const db = await connect({ endpoints: cluster.endpoints, ...tls, timeout: TIMEOUT_MS });
  const small = new Writers('small/', 8, 1_000);
  const large = new Writers('large/', LARGE_CALLERS, valueBytes);

  await cluster.kill('s3');
  await step('load', () => forEachRecord((key, value) => db.put(key, value)));
  await step('snapshot', () => small.writeDuring([db], catchUp(cluster, 's3')));
  // Afterwards one leader takes all requests.
  await step('moves', () =>
    small.writeDuring(
      [db],
      db.admin.leave([2]).then(() => settled(db, TIMEOUT_MS)),
    ),
  );
  // A record enters the cache when it is read for the second time.
  await step('filling the caches', () => checkRecords(db).then(() => checkRecords(db)));
  const watchers = new AsyncDisposableStack();
  if (options.tls) await step('idle mirrors', () => attachWatchers(cluster, db, watchers));
  await overload(cluster, db, large);
  await watchers.disposeAsync();
  await step('restart after a kill', async () => {
    await cluster.kill(...cluster.ids);
    await cluster.revive(...cluster.ids);
  });
  await step('check', async () => {
    await Promise.all([small.check(db), large.check(db)]);
    await checkRecords(db);
  });
  await db.close();
  await cluster.stop();
  printLine('no store was killed, and no acknowledged write was lost');
});
