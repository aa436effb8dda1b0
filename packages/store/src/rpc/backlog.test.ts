import { EMPTY_BYTES, utf8Encode, VirtualTime, Writer } from '@flotilla/base';
import type { Socket } from '@flotilla/ports';
import { beginFrame, entryFormats, FrameKind, protocol, Role, sealFrame, writeHello } from '@flotilla/wire';
import { beforeEach, describe, expect, test } from 'vitest';
import { openAccess } from '../auth/open-access.ts';
import { MemoryBound } from '../node/memory-bound.ts';
import { Backlog, type BackloggedClient } from './backlog.ts';
import { ClientConnection } from './client-connection.ts';

const MIB = 1_048_576;

class FakeClient implements BackloggedClient {
  readonly #clients: Set<FakeClient>;
  waitingBytes: number;
  idleSamples = 0;
  readonly reads: boolean;

  constructor(clients: Set<FakeClient>, waitingBytes: number, reads: boolean) {
    this.#clients = clients.add(this);
    this.waitingBytes = waitingBytes;
    this.reads = reads;
  }

  sample(): void {
    this.idleSamples = this.reads ? 0 : this.idleSamples + 1;
  }

  disconnect(): void {
    this.#clients.delete(this);
  }
}

describe('the reply backlog of all clients', () => {
  let clients: Set<FakeClient>;
  let backlog: Backlog;
  beforeEach(() => {
    clients = new Set();
    backlog = new Backlog(clients, new MemoryBound());
  });
  const addClients = (count: number, bytes: number, reads: boolean) =>
    Array.from({ length: count }, () => new FakeClient(clients, bytes, reads));

  test('disconnects clients that do not read once it exceeds 384 MiB', () => {
    const readers = addClients(16, 16 * MIB, true);
    const [first, second] = addClients(2, 64 * MIB, false);
    backlog.sent(64 * MIB);
    expect(clients.size).toBe(18);
    const [late] = addClients(1, 1, false);
    backlog.sent(64 * MIB);
    expect([...clients]).toEqual([...readers, second, late]);
    expect(first?.idleSamples).toBe(2);
  });

  test('is recomputed after every 64 MiB sent', () => {
    addClients(1, 400 * MIB, false);
    backlog.sent(64 * MIB - 1);
    expect(clients.size).toBe(1);
    backlog.sent(1);
    expect(clients.size).toBe(0);
  });

  test('has proportionally lower thresholds in a small container', () => {
    backlog = new Backlog(clients, new MemoryBound(256 * MIB));
    addClients(25, MIB, false);
    backlog.sent(8 * MIB);
    expect([backlog.isLarge, clients.size]).toEqual([true, 25]);
    addClients(25, MIB, false);
    backlog.sent(8 * MIB);
    expect(clients.size).toBe(48);
  });

  test('is large while it exceeds 192 MiB', () => {
    const [client] = addClients(1, 192 * MIB, true) as [FakeClient];
    const isLarge = (waitingBytes: number): boolean => {
      client.waitingBytes = waitingBytes;
      backlog.sent(64 * MIB);
      return backlog.isLarge;
    };
    expect([192 * MIB, 192 * MIB + 1, 0].map(isLarge)).toEqual([false, true, false]);
  });
});

describe('client connections', () => {
  const hasher = { low: 0, high: 0, hash: () => 0 };
  const connections = new Set<ClientConnection>();
  const backlog = new Backlog(connections, new MemoryBound());
  const owner = {
    hasher,
    backlog,
    timers: new VirtualTime(),
    log: { log: () => {} },
    storeId: 's1',
    clusterId: () => 'c',
    wallMs: () => 0,
    newSession: () => EMPTY_BYTES,
    config: () => ({ number: 1, encoded: EMPTY_BYTES }),
    accessOf: openAccess,
    relay: () => undefined,
    bootstrapConflict: () => undefined,
    migration: () => undefined,
    onFrame: () => {},
    onReplies: () => {},
    onClosed: (closed: ClientConnection) => connections.delete(closed),
  };

  /** Returns a connection whose socket only counts bytes. */
  function connected(reads: boolean, clusterId = '', vouch: Socket['vouch'] = () => {}): ClientConnection {
    let bufferedBytes = 0;
    const socket: Socket = {
      send: ({ length }) => {
        bufferedBytes = reads ? length : bufferedBytes + length;
      },
      get bufferedBytes() {
        return bufferedBytes;
      },
      remoteAddress: 'somewhere:1',
      close: () => {},
      terminate: () => {},
      vouch,
    };
    const connection = new ClientConnection(owner, socket);
    connections.add(connection);
    const out = new Writer();
    beginFrame(out);
    writeHello(out, {
      role: Role.client,
      protocolMin: protocol.min,
      protocolMax: protocol.max,
      formatMin: 0,
      formatMax: entryFormats.max,
      clusterId,
      storeId: '',
      incarnation: '',
      run: 0,
      address: '',
      lane: 0,
      addressBook: [],
      meantFor: '',
    });
    connection.onMessage(sealFrame(out, FrameKind.hello, hasher));
    return connection;
  }

  test('do not keep the memory of a large reply', () => {
    const connection = connected(true);
    connection.replies.raw(new Uint8Array(MIB));
    connection.flush();
    expect(connection.waitingBytes).toBeGreaterThan(MIB);
    expect(connection.replies.bytes.length).toBeLessThan(1_024);
    connection.close('the test is over');
  });

  test('are admitted once they send the cluster ID in a hello or a ping', () => {
    const vouched: string[] = [];
    const vouch = (standing: string): void => void vouched.push(standing);
    const unauthenticated = connected(true, '', vouch);
    const ping = (text: string): void => {
      const out = new Writer();
      beginFrame(out);
      out.raw(utf8Encode(text));
      unauthenticated.onMessage(sealFrame(out, FrameKind.ping, hasher));
    };
    ping('d');
    expect(vouched).toEqual([]);
    ping('c');
    expect(vouched).toEqual(['guest']);
    connected(true, 'c', vouch);
    expect(vouched).toEqual(['guest', 'guest']);
  });

  test('that do not read cannot exhaust memory or displace those that do', () => {
    const readers = Array.from({ length: 10 }, () => connected(true));
    const idle = Array.from({ length: 50 }, () => connected(false));
    const reply = new Uint8Array(MIB);
    for (let round = 0; round < 12; round++) {
      for (const connection of [...idle, ...readers]) connection.sendFrame(FrameKind.pong, reply);
    }
    const left = [...connections];
    expect(left.filter((connection) => readers.includes(connection))).toEqual(readers);
    expect(left.reduce((sum, { waitingBytes }) => sum + waitingBytes, 0)).toBeLessThan((384 + 64) * MIB);
    expect(left.length).toBeGreaterThan(10 + 25);
  });
});
