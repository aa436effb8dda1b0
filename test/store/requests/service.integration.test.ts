import { MessageKind, utf8Encode } from '@flotilla/base';
import {
  BatchStatus,
  beginEntry,
  EntryBody,
  emptyCommand,
  FrameKind,
  limits,
  Op,
  ReadLevel,
  Role,
  readResult,
  Status,
  writeBatchHead,
  writeCommand,
  writeWriteHead,
} from '@flotilla/wire';
import { beforeAll, describe, expect, test, vi } from 'vitest';
import { ClientConnection } from '../../../packages/store/src/rpc/client-connection.ts';
import { ClusterFixture } from '../../support/store/cluster.ts';
import { RawClient } from '../../support/store/raw-client.ts';
import type { StoreFixture } from '../../support/store/store.ts';

const SHARDS = 16;
const DRAIN_MS = 8_000;

describe('a client that does not follow the protocol', () => {
  let cluster: ClusterFixture;
  let store: StoreFixture;
  beforeAll(() => {
    cluster = new ClusterFixture().serving();
    store = cluster.store('s1');
  });

  function stillServes(): void {
    const client = cluster.client(cluster.leader(1));
    const request = client.put(['alive'], SHARDS);
    cluster.until(() => client.batches.has(request));
    expect(client.batches.get(request)?.status).toBe(BatchStatus.results);
    expect(store.fatal).toEqual([]);
    client.close();
  }

  test('is disconnected after three seconds without a hello, and not before', () => {
    const client = new RawClient(cluster, 's1');
    cluster.run(2_900);
    expect(client.closed).toBeUndefined();
    cluster.run(200);
    expect(client.closed).toBeDefined();
    stillServes();
  });

  test('is disconnected for garbage, a flipped bit, or a frame before its hello', () => {
    const garbage: ((client: RawClient) => void)[] = [
      (client) => client.raw(new Uint8Array(0)),
      (client) => client.raw(new Uint8Array(100).fill(7)),
      (client) => client.raw(utf8Encode('GET / HTTP/1.1\r\n\r\n')),
      (client) => client.put(['a'], SHARDS),
      (client) => client.frame(FrameKind.hello, (out) => out.u8(1)),
    ];
    for (const say of garbage) {
      const client = new RawClient(cluster, 's1');
      say(client);
      cluster.run(10);
      expect(client.closed).toBeDefined();
    }
    const flipped = cluster.client(store);
    const raw = flipped.raw.bind(flipped);
    flipped.raw = (bytes) => {
      bytes[bytes.length - 1] = (bytes[bytes.length - 1] as number) ^ 1;
      raw(bytes);
    };
    flipped.put(['a'], SHARDS);
    cluster.run(10);
    expect(flipped.closed).toBeDefined();
    stillServes();
  });

  test.each([
    ['another protocol', { protocolMin: 9, protocolMax: 12 }, 'wrong-protocol'],
    ['another cluster', { clusterId: 'elsewhere' }, 'wrong-cluster'],
    ['the role of a store', { role: Role.peer }, 'wrong-role'],
  ])('is refused with a reason when its hello specifies %s', (_what, change, code) => {
    const client = new RawClient(cluster, 's1');
    client.hello(change);
    cluster.run(10);
    expect(client.refusal).toBe(code);
    expect(client.closed).toBeDefined();
    stillServes();
  });

  test('cannot disrupt the store with truncated frames of any kind', () => {
    for (let kind = 0; kind < 64; kind++) {
      for (const length of [0, 1, 11, 12, 40]) {
        const client = cluster.client(store);
        client.frame(kind, (out) => out.raw(new Uint8Array(length).fill(kind + length)));
        cluster.run(1);
        client.close();
      }
    }
    cluster.run(100);
    stillServes();
  });

  test('gets a response to an invalid admin request', () => {
    const client = cluster.client(store);
    const slots = [
      client.admin('no-such-method', {}),
      client.admin('join', {}),
      client.admin('join', { requestId: 'x', groups: [{ gid: 9, stores: ['nobody'] }] }),
      client.admin('config', { number: 99_999 }),
      client.admin('transferLeader', { requestId: 'x', gid: 77, store: 's1' }),
      client.admin('status', { after: 'nonsense' }),
    ];
    cluster.until(() => slots.every((slot) => slot.value !== undefined));
    for (const slot of slots.slice(0, 5)) expect(slot.value).toMatchObject({ ok: false });
    for (const slot of slots.slice(0, 5)) {
      expect((slot.value as { message: string }).message.length).toBeGreaterThan(10);
    }
    stillServes();
  });

  test('is disconnected for a ping over the size limit, but not for one at the limit', () => {
    const client = cluster.client(store);
    const ping = (bytes: number): void =>
      client.frame(FrameKind.ping, (out) => out.raw(new Uint8Array(bytes)));
    ping(limits.pingBytes);
    cluster.run(10);
    expect(client.closed).toBeUndefined();
    ping(limits.pingBytes + 1);
    cluster.until(() => client.closed !== undefined);
    expect(store.events.some((event) => event.includes('a ping of 65537 bytes'))).toBe(true);
    stillServes();
  });

  test('is disconnected when it does not read its replies', () => {
    const client = cluster.client(store);
    cluster.hub.policy = { route: (from) => (from === 's1' ? Number.POSITIVE_INFINITY : 0.3) };
    for (let at = 0; at < 600 && client.closed === undefined; at++) {
      client.frame(FrameKind.ping, (out) => out.raw(new Uint8Array(limits.pingBytes)));
      cluster.run(1);
    }
    expect(store.events.some((event) => event.includes('it does not read its replies'))).toBe(true);
    cluster.hub.policy = { route: () => 0.3 };
    cluster.hub.release();
    cluster.run(1_000);
    stillServes();
  });
});

test('a store accepts 4,096 clients and rejects the next', () => {
  const cluster = new ClusterFixture().serving();
  const clients = Array.from({ length: limits.connections + 1 }, () => new RawClient(cluster, 's1'));
  cluster.run(10);
  expect(clients.map(({ closed }) => closed !== undefined).indexOf(true)).toBe(4_096);
  clients[0]?.close();
  cluster.run(10);
  const late = new RawClient(cluster, 's1');
  cluster.run(10);
  expect(late.closed).toBeUndefined();
});

describe('batches', () => {
  let cluster: ClusterFixture;
  beforeAll(() => {
    cluster = new ClusterFixture().serving();
  });

  test('are rejected with a reason: no group, not the leader, or expired', () => {
    const leader = cluster.leader(1);
    const follower = cluster.stores.find((store) => store !== leader) as StoreFixture;
    const client = cluster.client(leader);
    const other = cluster.client(follower);
    const none = client.put(['a'], SHARDS, { gid: 9 });
    const zero = client.put(['a'], SHARDS, { gid: 0 });
    const expired = client.put(['a'], SHARDS, { timeLeftMs: 0 });
    const wrong = other.put(['a'], SHARDS);
    const read = other.get('a', SHARDS);
    cluster.run(50);
    expect(client.batches.get(none)?.status).toBe(BatchStatus.noGroup);
    expect(client.batches.get(zero)?.status).toBe(BatchStatus.noGroup);
    expect(client.batches.get(expired)?.status).toBe(BatchStatus.expired);
    for (const request of [wrong, read]) {
      expect(other.batches.get(request)).toMatchObject({
        status: BatchStatus.notLeader,
        leader: leader.id,
        address: `${leader.id}:7400`,
      });
    }
  });

  test('of one connection and turn are answered in one frame', () => {
    const client = cluster.client(cluster.leader(1));
    const before = client.replyFrames;
    const requests = Array.from({ length: 50 }, (_, at) => client.put([`many ${at}`], SHARDS));
    cluster.until(() => requests.every((request) => client.batches.has(request)));
    expect(client.replyFrames - before).toBeLessThanOrEqual(2);
  });

  test('over the in-flight limit are refused immediately, and the others complete', () => {
    const leader = cluster.leader(1);
    const client = cluster.client(leader);
    leader.log.stall();
    const count = limits.inFlightRequests + 3;
    const requests = Array.from({ length: count }, (_, at) => client.put([`k${at % 100}`], SHARDS));
    cluster.run(20);
    const refused = requests.filter(
      (request) => client.batches.get(request)?.status === BatchStatus.overloaded,
    );
    expect(refused).toEqual(requests.slice(limits.inFlightRequests));
    expect(leader.node.stats().service.refused['in-flight']).toBe(refused.length);
    leader.log.resume();
    cluster.until(() => requests.every((request) => client.batches.has(request)));
    // Completed requests no longer count against the limit.
    const again = client.put(['again'], SHARDS);
    cluster.until(() => client.batches.has(again));
    expect(client.batches.get(again)?.status).toBe(BatchStatus.results);
  });

  test('return results even if a command names the wrong shard', () => {
    const client = cluster.client(cluster.leader(1));
    const mixed = client.put(['a', 'b', 'c'], SHARDS, { shard: 3 });
    cluster.until(() => client.batches.has(mixed));
    expect(client.batches.get(mixed)?.status).toBe(BatchStatus.results);
  });

  test('at a follower are read through the leader, or locally within the requested staleness', () => {
    const leader = cluster.leader(1);
    const follower = cluster.stores.find((store) => store !== leader) as StoreFixture;
    const client = cluster.client(follower);
    cluster.run(200);
    const fresh = client.get('a', SHARDS, { level: ReadLevel.follower });
    const stale = client.get('a', SHARDS, { level: ReadLevel.stale, maxAgeMs: 1_000 });
    const tooFresh = client.get('a', SHARDS, { level: ReadLevel.stale, maxAgeMs: 0 });
    cluster.until(() => [fresh, stale, tooFresh].every((request) => client.batches.has(request)));
    expect(client.batches.get(fresh)?.status).toBe(BatchStatus.results);
    expect(client.batches.get(stale)?.status).toBe(BatchStatus.results);
    expect(client.batches.get(tooFresh)?.status).toBe(BatchStatus.notNow);
  });
});

describe('a store that drains', () => {
  test('transfers leadership, completes in-flight requests, rejects new clients, and finishes promptly', () => {
    const cluster = new ClusterFixture().serving();
    const leader = cluster.leader(1);
    const client = cluster.client(leader);
    const request = client.put(['last'], SHARDS);
    let isDone = false;
    cluster.run(0.4);
    leader.node.drain(DRAIN_MS, () => {
      isDone = true;
    });
    const took = cluster.until(() => isDone);
    expect(took).toBeLessThan(1_000);
    cluster.until(() => client.batches.has(request));
    expect([...leader.node.host.replicas()].some((replica) => replica.isLeader)).toBe(false);
    expect(leader.node.readiness().reasons).toContain('this store is draining');
    const late = new RawClient(cluster, leader.id);
    late.hello();
    cluster.run(50);
    expect(late.isWelcome).toBe(false);
  });

  test('completes two concurrent drain calls, and a later one immediately', () => {
    const cluster = new ClusterFixture().serving();
    const leader = cluster.leader(1);
    const done: number[] = [];
    leader.node.drain(DRAIN_MS, () => done.push(1));
    leader.node.drain(DRAIN_MS, () => done.push(2));
    cluster.until(() => done.length === 2);
    leader.node.drain(DRAIN_MS, () => done.push(3));
    expect(done).toEqual([1, 2, 3]);
  });

  test('does not wait for a transfer target when all stores drain', () => {
    const cluster = new ClusterFixture().serving();
    let open = cluster.stores.length;
    for (const store of cluster.stores) store.node.drain(DRAIN_MS, () => open--);
    expect(cluster.until(() => open === 0)).toBeLessThan(1_000);
  });

  test('retries a failed transfer', () => {
    const cluster = new ClusterFixture().serving();
    const leader = cluster.leader(1);
    const links = leader.links;
    const send = links.send.bind(links);
    let lost = 0;
    links.send = (to, lane, kind, body, urgency) => {
      // Byte 12 is the kind of the first message in the frame.
      const isTransfer = kind === FrameKind.raft && body[12] === MessageKind.timeoutNow;
      return isTransfer && lost++ < 2 ? true : send(to, lane, kind, body, urgency);
    };
    let isDone = false;
    leader.node.drain(DRAIN_MS, () => {
      isDone = true;
    });
    expect(cluster.until(() => isDone)).toBeLessThan(4_500);
    expect(lost).toBeGreaterThan(1);
    expect([...leader.node.host.replicas()].some((replica) => replica.isLeader)).toBe(false);
  });

  test('finishes at its deadline, and not before, if no transfer succeeds', () => {
    const cluster = new ClusterFixture().serving();
    const leader = cluster.leader(1);
    const links = leader.links;
    const send = links.send.bind(links);
    links.send = (to, lane, kind, body, urgency) => {
      const isTransfer = kind === FrameKind.raft && body[12] === MessageKind.timeoutNow;
      return isTransfer ? true : send(to, lane, kind, body, urgency);
    };
    let isDone = false;
    leader.node.drain(DRAIN_MS, () => {
      isDone = true;
    });
    const took = cluster.until(() => isDone, 2 * DRAIN_MS);
    expect(took).toBeGreaterThanOrEqual(DRAIN_MS);
    expect(took).toBeLessThan(DRAIN_MS + 200);
  });
});

test('range deletes over the combined limit are throttled until earlier ones are applied', () => {
  const cluster = new ClusterFixture({ shardCount: 1 }).serving();
  const client = cluster.client(cluster.leader(1));
  const filled = client.put(
    Array.from({ length: 1_000 }, (_, at) => `k${at}`),
    1,
  );
  cluster.until(() => client.batches.has(filled));
  let request = 1_000;
  /** Each delete could match 1,000 keys, but only the first matches any. */
  const clear = (count: number): (() => readonly Status[]) => {
    const own = ++request;
    client.frame(FrameKind.write, (out) => {
      writeWriteHead(out, { request: own, gid: 1, timeLeftMs: 5_000 });
      beginEntry(out, EntryBody.clientBatch, count);
      writeBatchHead(out, { session: client.session, floor: own * 100 });
      for (let seqOffset = 0; seqOffset < count; seqOffset++)
        writeCommand(out, { ...emptyCommand(), op: Op.deleteRange, epoch: 1, seqOffset });
    });
    return () => {
      cluster.until(() => client.batches.has(own));
      const reply = client.batches.get(own);
      if (reply?.status !== BatchStatus.results) throw new Error(`no results but ${reply?.status}`);
      return Array.from({ length: count }, () => readResult(reply.results).status);
    };
  };
  const { rangeDeleted, throttled } = Status;
  const [first, second] = [clear(15), clear(2)];
  expect(first()).toEqual(new Array(15).fill(rangeDeleted));
  expect(second()).toEqual([throttled, throttled]);
  expect(clear(17)()).toEqual(new Array(17).fill(rangeDeleted));
});

test('a write that a follower redirects still counts as a valid request on its connection', () => {
  const cluster = new ClusterFixture().serving();
  const client = cluster.client(cluster.store(cluster.leader(1).id === 's1' ? 's2' : 's1'));
  using vouch = vi.spyOn(ClientConnection.prototype, 'vouch');
  const request = client.put(['a'], SHARDS);
  cluster.until(() => client.batches.has(request));
  expect(client.batches.get(request)?.status).toBe(BatchStatus.notLeader);
  expect(vouch).toHaveBeenCalledOnce();
});
