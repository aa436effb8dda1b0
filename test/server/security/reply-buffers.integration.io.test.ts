import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { type AddressInfo, connect as connectTcp, createServer, type Socket as TcpSocket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Reader, utf8Encode, Writer, Xxh64 } from '@flotilla/base';
import { connect } from '@flotilla/client';
import { type RunningStore, startStore } from '@flotilla/server';
import { loadConfig } from '@flotilla/server/config';
import { TlsIdentity, WsNetwork } from '@flotilla/transport';
import { until } from '@flotilla/transport/contract';
import {
  BatchStatus,
  beginFrame,
  emptyRead,
  entryFormats,
  FrameKind,
  limits,
  openFrame,
  protocol,
  ReadLevel,
  Role,
  readBatchReply,
  readResult,
  Status,
  sealFrame,
  writeHello,
  writeRead,
  writeReadHead,
} from '@flotilla/wire';
import { expect, onTestFinished, test } from 'vitest';
import { Authority } from './certificates.ts';

// Stores reuse the buffers of replies. The real client would hide a damaged frame by reconnecting, so these clients decode their own.

const HOST = '127.0.0.1';
/** Each kind of WebSocket header, in replies that are small enough for a reused buffer. */
const SIZES = [10, 3_000, 60_000, 125_000, 120_000, 125_000, 100_000, 125_000];
/** About 7 MB for each client: more than the kernel buffers, and less than makes a store defer reads. */
const READS = [...Array.from({ length: 11 }, () => SIZES).flat(), 140_000];
const hasher = new Xxh64();

type Tls = ConstructorParameters<typeof TlsIdentity>[0];

async function start(
  id: string,
  authority: Authority | undefined,
  more: Record<string, string>,
): Promise<RunningStore> {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-replies-'));
  const flags: Record<string, string> = { id, data: join(directory, id), listen: `${HOST}:0`, ...more };
  if (authority !== undefined) {
    const { cert, key } = await authority.issue([`flotilla://c1/store/${id}`]);
    for (const [flag, text] of Object.entries({ tlsCert: cert, tlsKey: key, tlsCa: authority.ca })) {
      flags[flag] = join(directory, flag);
      writeFileSync(flags[flag], text, { mode: 0o600 });
    }
  }
  const { config } = loadConfig({ flags, environment: {}, file: undefined });
  const store = await startStore(config, {
    log: { log: () => {} },
    onFatal: (reason) => expect.fail(reason),
  });
  onTestFinished(async () => {
    await store.stopNow();
    rmSync(directory, { recursive: true });
  });
  await expect.poll(() => store.node.readiness().reasons, { timeout: 60_000 }).toEqual([]);
  return store;
}

/** A proxy for one connection. Pausing `upstream` makes its client a slow reader. */
async function proxyTo({ address }: RunningStore): Promise<{ address: string; upstream: TcpSocket }> {
  const upstream = connectTcp({ host: HOST, port: Number(address.split(':')[1]), noDelay: true });
  const server = createServer({ noDelay: true }, (client) => {
    client.on('error', () => upstream.destroy()).pipe(upstream);
    upstream.on('error', () => client.destroy()).on('data', (chunk) => client.write(chunk));
  });
  await once(server.listen(0, HOST), 'listening');
  onTestFinished(() => {
    upstream.destroy();
    server.close();
  });
  return { address: `${HOST}:${(server.address() as AddressInfo).port}`, upstream };
}

/** The length of each value in a reply frame, or what is wrong with it. */
function* valuesOf(body: Uint8Array, letter: string): Generator<number | string> {
  for (const from = new Reader(body); from.remaining > 0;) {
    const reply = readBatchReply(from, (bytes) => new Reader(bytes));
    const result = reply.status === BatchStatus.results ? readResult(reply.results) : undefined;
    if (result?.status !== Status.record) yield `status ${reply.status}, ${result?.status}`;
    else
      yield Buffer.alloc(result.value.length, letter).equals(result.value)
        ? result.value.length
        : 'foreign bytes';
  }
}

/** Connects to s1 through `store`, to read values that consist of `letter`. */
async function openClient(letter: string, store: RunningStore, tls: Tls | undefined) {
  const { address, upstream } = await proxyTo(store);
  const received: (number | string)[] = [];
  const welcomed = Promise.withResolvers<void>();
  const send = (kind: number, write: (out: Writer) => void): void => {
    const out = new Writer();
    beginFrame(out);
    write(out);
    socket.send(sealFrame(out, kind, hasher));
  };
  const versions = {
    protocolMin: protocol.min,
    protocolMax: protocol.max,
    formatMin: 1,
    formatMax: entryFormats.max,
  };
  const sender = { clusterId: '', storeId: '', incarnation: '', run: 0, address: '', addressBook: [] };
  const hello = { role: Role.client, lane: 0, meantFor: 's1', ...versions, ...sender };
  const network = new WsNetwork({ identity: tls && (() => new TlsIdentity(tls)) });
  const socket = network.dial(address, '/client', {
    onOpen: () => send(FrameKind.hello, (out) => writeHello(out, hello)),
    onMessage(message) {
      const { kind, body } = openFrame(message, hasher, limits.peerFrameBytes);
      if (kind === FrameKind.welcome) welcomed.resolve();
      if (kind === FrameKind.reply) received.push(...valuesOf(body, letter));
    },
    onClose: (reason) => welcomed.reject(new Error(reason)),
  });
  onTestFinished(() => socket.terminate());
  await welcomed.promise;
  const get = (request: number, size: number): void =>
    send(FrameKind.read, (out) => {
      const level = ReadLevel.linearizable;
      writeReadHead(out, { request, gid: 1, level, maxAgeMs: 0, timeLeftMs: 60_000, count: 1 });
      writeRead(out, { ...emptyRead(), epoch: 1, key: utf8Encode(letter + size) });
    });
  return { upstream, received, get };
}

test.each([false, true])(
  'fast, slow and relayed clients receive only their own bytes (TLS: %s)',
  async (isSecure) => {
    const authority = isSecure ? await Authority.make() : undefined;
    const tls = authority && { ca: authority.ca, ...(await authority.issue(['flotilla://c1/client/shop'])) };
    const store = await start('s1', authority, { bootstrap: 's1', shards: '1' });
    const relay = await start('s2', authority, { join: store.address });
    await using db = await connect({ endpoints: [store.address], ...(tls && { tls }) });
    await expect.poll(async () => (await db.admin.config()).stores, { timeout: 60_000 }).toHaveLength(2);
    await db.admin.join({ 1: ['s1'] });
    for (const letter of 'abcd')
      for (const size of new Set(READS)) await db.put(letter + size, letter.repeat(size));

    const slow = [await openClient('a', store, tls), await openClient('b', relay, tls)];
    const fast = [await openClient('c', store, tls), await openClient('d', relay, tls)];
    const all = [...slow, ...fast];
    for (const { upstream } of slow) upstream.pause();
    for (const [request, size] of READS.entries()) {
      for (const client of all) client.get(request, size);
      await until(() => fast.every(({ received }) => received.length > request));
    }
    for (const { upstream } of slow) upstream.resume();
    await until(() => slow.every(({ received }) => received.length === READS.length));
    for (const { received } of all) expect(received.toSorted()).toEqual(READS.toSorted());
  },
);
