import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { connect as connectTcp } from 'node:net';
import { join } from 'node:path';
import { Writer, Xxh64 } from '@flotilla/base';
import { connect } from '@flotilla/client';
import { WsNetwork } from '@flotilla/transport';
import {
  beginFrame,
  entryFormats,
  FrameKind,
  type Hello,
  openFrame,
  protocol,
  Role,
  readRefusal,
  sealFrame,
  writeHello,
} from '@flotilla/wire';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Cluster } from '../../support/process/cluster.ts';
import { freePorts, removeDirectories, temporaryDirectory } from '../../support/process/resources.ts';
import { endAll, flotilla, isAlive, Running } from '../../support/process/running.ts';

// Invalid network input, corrupt files and operator mistakes each produce one clear error. The cluster stays
// up.

let cluster: Cluster;

beforeAll(async () => {
  cluster = await Cluster.start();
  await cluster.run(['put', 'witness', 'unharmed']);
});

afterAll(async () => {
  for (const { pid } of cluster.stores) expect(isAlive(pid)).toBe(true);
  expect((await cluster.run(['get', 'witness'])).out).toBe('unharmed');
  await endAll();
  removeDirectories();
});

/** Returns the data directory of a store that was bootstrapped and then stopped. */
async function usedDirectory(): Promise<string> {
  const data = join(temporaryDirectory(), 's1');
  const listen = `127.0.0.1:${await freePorts(1)}`;
  const store = new Running(['store', '--id', 's1', '--data', data, '--listen', listen, '--bootstrap', 's1']);
  await store.line(/^store s1 is ready/);
  await store.stop();
  return data;
}

async function refusalOf(args: readonly string[]): Promise<string> {
  const listen = `127.0.0.1:${await freePorts(1)}`;
  const { code, err } = await flotilla(['store', '--listen', listen, ...args]);
  expect(code).toBe(1);
  const errors = err.split('\n').filter((line) => line.startsWith('error: '));
  expect(errors).toHaveLength(1);
  expect(err).not.toMatch(/^ +at /m);
  return errors[0] as string;
}

describe('a data directory', () => {
  test('of another store is refused with both names', async () => {
    const data = await usedDirectory();
    expect(await refusalOf(['--id', 's2', '--data', data])).toMatch(/belongs to store "s1", not to "s2"/);
  });

  test('with a truncated identity file is refused with recovery instructions', async () => {
    const data = await usedDirectory();
    const file = join(data, 'identity.json');
    writeFileSync(file, readFileSync(file).subarray(0, 40));
    expect(await refusalOf(['--id', 's1', '--data', data])).toMatch(
      /identity\.json .*not JSON.*put the original file back.*has a quorum/s,
    );
  });

  test('that lost its data but not its identity is refused', async () => {
    const data = await usedDirectory();
    const empty = join(temporaryDirectory(), 's1');
    cpSync(join(data, 'identity.json'), join(empty, 'identity.json'));
    expect(await refusalOf(['--id', 's1', '--data', empty])).toMatch(/is empty: its file was lost/);
  });

  test('that a running store uses is refused', async () => {
    const data = join(cluster.directory, 's1');
    expect(await refusalOf(['--id', 's1', '--data', data])).toMatch(/in use/);
  });

  test('of another cluster cannot connect, and the log gives the reason', async () => {
    const data = join(temporaryDirectory(), 's9');
    const listen = `127.0.0.1:${await freePorts(1)}`;
    const base = ['store', '--id', 's9', '--data', data, '--listen', listen];
    const alone = new Running([...base, '--bootstrap', 's9']);
    await alone.line(/^store s9 is ready/);
    await alone.stop();
    const foreignStore = new Running([...base, '--join', cluster.endpoints.join(',')]);
    const line = await foreignStore.line(/wrong-cluster/);
    expect(JSON.parse(line).store).toBe('s9');
    expect(foreignStore.running).toBe(true);
    await foreignStore.stop();
    const { out } = await cluster.run(['status', '--json']);
    expect(JSON.parse(out).stores.map(({ storeId }: { storeId: string }) => storeId)).not.toContain('s9');
  });
});

/**
 * Sends raw messages to a store, each after the previous response. Returns all responses when the socket
 * closes.
 */
function exchange(messages: readonly Uint8Array[]): Promise<{ answers: Uint8Array[]; reason: string }> {
  const answers: Uint8Array[] = [];
  const left = [...messages];
  return new Promise((resolve) => {
    const sendNext = (): void => {
      const message = left.shift();
      if (message !== undefined) socket.send(message);
    };
    const socket = new WsNetwork().dial(cluster.endpoints[0] as string, '/client', {
      onOpen: sendNext,
      onMessage: (bytes) => {
        answers.push(bytes);
        sendNext();
      },
      onClose: (reason) => resolve({ answers, reason }),
    });
  });
}

function frame(kind: number, body: Uint8Array): Uint8Array {
  const out = new Writer();
  beginFrame(out);
  out.raw(body);
  return sealFrame(out, kind, new Xxh64());
}

function hello(change: Partial<Hello> = {}): Uint8Array {
  const out = new Writer();
  writeHello(out, {
    role: Role.client,
    protocolMin: protocol.min,
    protocolMax: protocol.max,
    formatMin: 1,
    formatMax: entryFormats.max,
    clusterId: '',
    storeId: '',
    incarnation: '',
    run: 0,
    address: '',
    lane: 0,
    meantFor: '',
    addressBook: [],
    ...change,
  });
  return frame(FrameKind.hello, out.finish());
}

describe('a raw connection', () => {
  test('with an unsupported protocol version is refused with both versions', async () => {
    const { answers } = await exchange([hello({ protocolMin: 98, protocolMax: 99 })]);
    expect(answers).toHaveLength(1);
    const answer = openFrame(answers[0] as Uint8Array, new Xxh64(), 1_000_000);
    expect(answer.kind).toBe(FrameKind.refusal);
    const { code, message } = readRefusal(answer.body);
    expect(code).toMatch(/protocol|version/);
    expect(message).toMatch(/1.*98|98.*1/s);
  });

  test('of another cluster is refused', async () => {
    const { answers } = await exchange([hello({ clusterId: 'another' })]);
    const answer = openFrame(answers[0] as Uint8Array, new Xxh64(), 1_000_000);
    expect(answer.kind).toBe(FrameKind.refusal);
    expect(readRefusal(answer.body).code).toBe('wrong-cluster');
  });

  test('that sends a frame with a bad checksum is closed', async () => {
    const broken = hello();
    broken[20] = (broken[20] as number) ^ 1;
    const { answers, reason } = await exchange([broken]);
    expect(answers).toEqual([]);
    expect(reason).not.toBe('');
  });

  test('that sends garbage after its hello is closed', async () => {
    const garbage = Uint8Array.from({ length: 500 }, (_, at) => (at * 37) & 0xff);
    const { answers } = await exchange([hello(), garbage]);
    expect(openFrame(answers[0] as Uint8Array, new Xxh64(), 1_000_000).kind).toBe(FrameKind.welcome);
  });

  test('that sends a malformed body in a valid frame is closed', async () => {
    for (const kind of [FrameKind.write, FrameKind.read, FrameKind.admin]) {
      const { answers } = await exchange([hello(), frame(kind, Uint8Array.of(1, 2, 3))]);
      expect(answers).toHaveLength(1);
    }
  });

  test('that sends unknown frame kinds stays open, for forward compatibility', async () => {
    const unknown = [0, 99, FrameKind.raft].map((kind) => frame(kind, Uint8Array.of(1, 2, 3)));
    const kinds = await new Promise<number[]>((resolve) => {
      const seen: number[] = [];
      const socket = new WsNetwork().dial(cluster.endpoints[0] as string, '/client', {
        onOpen: () => socket.send(hello()),
        onMessage: (bytes) => {
          seen.push(openFrame(bytes, new Xxh64(), 1_000_000).kind);
          if (seen.length > 1) socket.close('enough');
          else
            for (const message of [...unknown, frame(FrameKind.ping, new Uint8Array(8))])
              socket.send(message);
        },
        onClose: () => resolve(seen),
      });
    });
    expect(kinds).toEqual([FrameKind.welcome, FrameKind.pong]);
  });

  test.each([
    [400, '\0\x01\x02garbage\r\n\r\n'],
    [426, 'GET /client HTTP/1.1\r\nhost: x\r\n\r\n'],
    [426, 'GET /client HTTP/1.1\r\nhost: x\r\nconnection: upgrade\r\nupgrade: x\r\n\r\n'],
    [400, 'GET /client HTTP/1.1\r\nhost: x\r\nconnection: upgrade\r\nupgrade: websocket\r\n\r\n'],
  ])('that does not speak WebSocket gets %i and is disconnected: %j', async (status, request) => {
    const socket = connectTcp(cluster.port, '127.0.0.1');
    // The test leaves its side open, so the reply ends only when the store closes the connection.
    socket.write(request);
    const reply = Buffer.concat(await socket.toArray()).toString();
    expect(reply).toMatch(new RegExp(`^HTTP/1.1 ${status} `));
  });
});

describe('an invalid command among valid ones', () => {
  test('fails without affecting the other commands of the same turn', async () => {
    await using db = await connect({ endpoints: cluster.endpoints });
    const results = await Promise.allSettled([
      db.put('good/1', 'x'),
      db.put('', 'x'),
      db.put('k'.repeat(1025), 'x'),
      db.put('big', new Uint8Array(1_048_577)),
      db.increment('witness', 1),
      db.put('good/2', 'x'),
    ]);
    expect(results.map(({ status }) => status)).toEqual([
      'fulfilled',
      'rejected',
      'rejected',
      'rejected',
      'rejected',
      'fulfilled',
    ]);
    for (const result of results) {
      if (result.status === 'rejected')
        expect(result.reason).toMatchObject({ retry: 'never', outcome: 'not-applied' });
    }
    expect((await db.get('good/2'))?.text()).toBe('x');
  });
});
