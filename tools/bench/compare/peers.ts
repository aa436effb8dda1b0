import { Kvm } from '@nats-io/kv';
import { connect as connectNats } from '@nats-io/transport-node';
import { createClient } from '@redis/client';
import { Etcd3 } from 'etcd3';
import { connect } from '../../../packages/client/src/index.ts';
import { Cluster } from '../../../test/process/harness/cluster.ts';
import { freePorts, temporaryDirectory } from '../../../test/process/harness/resources.ts';
import { Running } from '../../../test/process/harness/running.ts';
import { startEtcd } from '../etcd/cluster.ts';
import { leaseShareText } from '../vitals.ts';
import { bare } from './bare/peer.ts';
import { type Peer, type RunningPeer, retryUntilReady, stopAll } from './peer.ts';

const REPLICAS = 3;
const replicas = Array.from({ length: REPLICAS }, (_, at) => at);

const flotilla: Peer = {
  name: 'flotilla',
  program: undefined,
  how: 'three stores as `flotilla dev` starts them, @flotilla/client',
  lacks: '',
  async start(): Promise<RunningPeer> {
    const cluster = await Cluster.start();
    const db = await connect({ endpoints: [...cluster.endpoints], timeoutMs: 60_000 });
    return {
      pids: cluster.stores.map(({ pid }) => pid),
      put: (key, value) => db.put(key, value),
      get: (key) => db.get(key),
      remark: () => leaseShareText(cluster.stores),
      async stop() {
        await db.close();
        await cluster.stop();
      },
    };
  },
};

const etcd: Peer = {
  name: 'etcd',
  program: 'etcd',
  how: 'three members with their defaults, npm package etcd3 (gRPC)',
  lacks: '',
  async start(): Promise<RunningPeer> {
    const { servers, endpoints } = await startEtcd();
    const etcd3 = new Etcd3({ hosts: [...endpoints] });
    await retryUntilReady(() => etcd3.put('ready').value('yes').exec());
    const buffer = (bytes: Uint8Array): Buffer =>
      Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    return {
      pids: servers.map(({ pid }) => pid),
      put: (key, value) => etcd3.put(buffer(key)).value(buffer(value)).exec(),
      get: (key) => etcd3.get(buffer(key)).buffer(),
      async stop() {
        etcd3.close();
        await stopAll(servers);
      },
    };
  },
};

const redis: Peer = {
  name: 'redis',
  program: 'redis-server',
  how: 'one server with `appendfsync always`, npm package @redis/client',
  lacks: 'no replication and no failover',
  async start(): Promise<RunningPeer> {
    const port = await freePorts(1);
    const durable = ['--appendonly', 'yes', '--appendfsync', 'always', '--save', ''];
    const server = new Running(['--port', String(port), '--dir', temporaryDirectory(), ...durable], {
      file: 'redis-server',
    });
    await server.line(/Ready to accept connections/);
    const client = createClient({ socket: { host: '127.0.0.1', port } });
    await client.connect();
    return {
      pids: [server.pid],
      put: (key, value) => client.set(Buffer.from(key), Buffer.from(value)),
      get: (key) => client.get(Buffer.from(key)),
      async stop() {
        client.destroy();
        await server.stop();
      },
    };
  },
};

const nats: Peer = {
  name: 'nats',
  program: 'nats-server',
  how: 'a JetStream key-value bucket with three replicas, npm package @nats-io/kv',
  lacks: 'answers before anything is synced to a disk, and reads may be stale',
  async start(): Promise<RunningPeer> {
    const port = await freePorts(2 * REPLICAS);
    const routes = replicas.map((at) => `nats://127.0.0.1:${port + REPLICAS + at}`).join(',');
    const servers = replicas.map((at) => {
      const place = ['--name', `n${at}`, '--jetstream', '--store_dir', temporaryDirectory()];
      const own = ['--addr', '127.0.0.1', '--port', String(port + at)];
      const cluster = ['--cluster_name', 'bench', '--cluster', `nats://127.0.0.1:${port + REPLICAS + at}`];
      return new Running([...place, ...own, ...cluster, '--routes', routes], { file: 'nats-server' });
    });
    await Promise.all(servers.map((server) => server.line(/Server is ready/)));
    const connection = await connectNats({ servers: replicas.map((at) => `127.0.0.1:${port + at}`) });
    const made = Promise.withResolvers<Awaited<ReturnType<Kvm['create']>>>();
    await retryUntilReady(async () => {
      made.resolve(await new Kvm(connection).create('bench', { replicas: REPLICAS, history: 1 }));
    });
    const bucket = await made.promise;
    const text = new TextDecoder();
    return {
      pids: servers.map(({ pid }) => pid),
      put: (key, value) => bucket.put(text.decode(key), value),
      get: (key) => bucket.get(text.decode(key)),
      async stop() {
        await connection.close();
        await stopAll(servers);
      },
    };
  },
};

export const peers: readonly Peer[] = [flotilla, bare, etcd, redis, nats];
