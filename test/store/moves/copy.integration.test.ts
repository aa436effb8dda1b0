import { Prng, utf8Encode, Xxh64 } from '@flotilla/base';
import { ShardState } from '@flotilla/kv';
import {
  beginEntry,
  decodeMoveReply,
  EntryBody,
  emptyCommand,
  encodeMoveReply,
  FrameKind,
  MoveReplyStatus,
  MoveStep,
  Op,
  openPage,
  type Result,
  readResult,
  Status,
  sealPage,
  writeBatchHead,
  writeCommand,
  writeWriteHead,
} from '@flotilla/wire';
import { describe, expect, test } from 'vitest';
import { Appender, checkAppenders } from '../../support/store/appender.ts';
import { ClusterFixture } from '../../support/store/cluster.ts';
import { controlMove, moveProgress, proposeStep } from '../../support/store/moves.ts';
import type { RawClient } from '../../support/store/raw-client.ts';
import type { StoreFixture } from '../../support/store/store.ts';

const hasher = new Xxh64();

type Send = (body: Uint8Array) => void;
type Rule = (to: string, kind: number, body: Uint8Array, send: Send) => boolean;

const moveFrames: readonly number[] = [
  FrameKind.moveAsk,
  FrameKind.moveReply,
  FrameKind.moveStep,
  FrameKind.moveStepReply,
];

/** Intercepts a store's outgoing frames. A rule returns true to consume the frame. */
function onSend(store: StoreFixture, rule: Rule): void {
  const { links } = store;
  const send = links.send.bind(links);
  links.send = (to, lane, kind, body, urgency) => {
    const again = (other: Uint8Array): void => void send(to, lane, kind, other, urgency);
    return rule(to, kind, body, again) ? true : send(to, lane, kind, body, urgency);
  };
}

interface AppendRequest {
  readonly session: Uint8Array;
  readonly gid: number;
  readonly epoch: number;
  readonly seq: number;
  readonly key: string;
  readonly word: string;
}

let requests = 1_000_000;

/** Appends to shard 0 with an explicit sequence number, so that a retry can reuse it. */
function append(cluster: ClusterFixture, client: RawClient, command: AppendRequest): Result {
  const request = ++requests;
  client.frame(FrameKind.write, (out) => {
    writeWriteHead(out, { request, gid: command.gid, timeLeftMs: 5_000 });
    beginEntry(out, EntryBody.clientBatch, 1);
    writeBatchHead(out, { session: command.session, floor: 1 });
    writeCommand(out, {
      ...emptyCommand(),
      op: Op.append,
      shard: 0,
      epoch: command.epoch,
      seqOffset: command.seq - 1,
      key: utf8Encode(command.key),
      value: utf8Encode(command.word),
    });
  });
  cluster.until(() => client.batches.has(request));
  const reply = client.batches.get(request);
  if (reply === undefined || !('results' in reply)) throw new Error(`batch status ${reply?.status}`);
  return readResult(reply.results);
}

function twoGroups(options: { shardCount?: number; pieceBytes?: number } = {}): ClusterFixture {
  const cluster = ClusterFixture.start({ count: 6, shardCount: 2, pieceBytes: 2_000, ...options });
  cluster.join([1, 's1', 's2', 's3'], [2, 's4', 's5', 's6']);
  cluster.settled();
  return cluster;
}

function ends(cluster: ClusterFixture): { from: number; to: number } {
  const from = cluster.config.shards[0]?.owner as number;
  return { from, to: 3 - from };
}

function filled(cluster: ClusterFixture, count = 200): readonly (readonly [string, string])[] {
  const records = cluster.keys(0, count).map((key) => [key, `value of ${key}`] as const);
  cluster.fill(records);
  return records;
}

function expectAll(cluster: ClusterFixture, records: readonly (readonly [string, string])[]): void {
  for (const [key, value] of records) expect(cluster.get(key)).toBe(value);
}

describe('a shard move preserves', () => {
  test('session results, so that a write retried on the target is not applied twice', () => {
    const cluster = twoGroups();
    const { from, to } = ends(cluster);
    const [key] = cluster.keys(0, 1) as [string];
    const there = cluster.client(cluster.leader(from));
    const { session } = there;
    const first = append(cluster, there, { session, gid: from, epoch: 1, seq: 1, key, word: 'once' });
    expect(first.status).toBe(Status.ok);
    cluster.move(0, to);
    cluster.settled();
    const here = cluster.client(cluster.leader(to));
    expect(append(cluster, there, { session, gid: from, epoch: 1, seq: 1, key, word: 'once' })).toMatchObject(
      {
        status: Status.wrongGroup,
        gid: to,
        epoch: 2,
      },
    );
    const again = append(cluster, here, { session, gid: to, epoch: 2, seq: 1, key, word: 'once' });
    expect(again).toEqual(first);
    const next = append(cluster, here, { session, gid: to, epoch: 2, seq: 2, key, word: ' more' });
    expect(next).toMatchObject({ status: Status.ok, version: 2 });
    expect(cluster.get(key)).toBe('once more');
  });

  test('record expiry times', () => {
    const cluster = twoGroups();
    const { to } = ends(cluster);
    const [short, long, forever] = cluster.keys(0, 3) as [string, string, string];
    cluster.put(short, 'short', 3_000);
    cluster.put(long, 'long', 20_000);
    cluster.put(forever, 'forever');
    cluster.move(0, to);
    cluster.settled();
    expect([short, long, forever].map((key) => cluster.get(key))).toEqual(['short', 'long', 'forever']);
    cluster.run(5_000);
    expect([short, long, forever].map((key) => cluster.get(key))).toEqual([undefined, 'long', 'forever']);
    cluster.run(18_000);
    expect([short, long, forever].map((key) => cluster.get(key))).toEqual([undefined, undefined, 'forever']);
    // The new group deletes the expired records and does not merely hide them.
    cluster.until(() => cluster.shardOf(to, 0)?.recordCount === 1);
  });
});

describe('move frames', () => {
  test.each([1, 2, 3, 4])('can be lost, delayed and duplicated, and the move completes (seed %i)', (seed) => {
    const cluster = twoGroups({ pieceBytes: 4_000 });
    const { to } = ends(cluster);
    const records = filled(cluster);
    const appenders = cluster.keys(0, 2, 'word').map((key) => new Appender(cluster, key, 8, 25));
    const random = new Prng(seed);
    for (const store of cluster.stores) {
      onSend(store, (_to, kind, body, send) => {
        if (!moveFrames.includes(kind)) return false;
        const copy = body.slice();
        const dice = random.below(20);
        if (dice < 3) return true;
        if (dice < 10) cluster.time.set(random.below(3_000), () => send(copy));
        return dice < 6;
      });
    }
    cluster.move(0, to);
    cluster.settled(120_000);
    expect(cluster.config.shards[0]?.owner).toBe(to);
    checkAppenders(cluster, appenders);
    expectAll(cluster, records);
    expect(cluster.lines('move-digest-mismatch')).toEqual([]);
    expect(cluster.lines('frame-refused')).toEqual([]);
    // The remaining delayed frames arrive after the move is closed.
    cluster.run(5_000);
    expect(cluster.shardOf(to, 0)?.state).toBe(ShardState.serving);
    expectAll(cluster, records.slice(0, 10));
  });

  test('are requested again when corrupted in transit', () => {
    const cluster = twoGroups();
    const { to } = ends(cluster);
    const records = filled(cluster);
    let corrupted = 0;
    for (const store of cluster.stores) {
      onSend(store, (_to, kind, body) => {
        // Corrupt the page before the frame is sealed, so that only the page checksum detects it.
        if (kind === FrameKind.moveReply && body.length > 500 && corrupted < 5) {
          body[400] = (body[400] as number) ^ 1;
          corrupted++;
        }
        return false;
      });
    }
    cluster.move(0, to);
    cluster.settled();
    expect(corrupted).toBe(5);
    expect(cluster.lines('move-piece-damaged').length).toBe(5);
    expectAll(cluster, records);
    expect(cluster.lines('move-digest-mismatch')).toEqual([]);
  });

  test('are not needed when the target leader shares a store with a source replica', () => {
    const cluster = ClusterFixture.start({ count: 4, shardCount: 2, pieceBytes: 500 });
    cluster.join([1, 's1', 's2', 's3'], [2, 's2', 's3', 's4']);
    cluster.settled();
    const { from, to } = ends(cluster);
    cluster.lead(from, 's2');
    cluster.lead(to, 's3');
    const records = filled(cluster);
    cluster.policy({ moveBytesPerSecond: 20_000 });
    const asked: string[] = [];
    for (const store of cluster.stores) {
      onSend(store, (to, kind) => {
        if (kind === FrameKind.moveAsk) asked.push(to);
        return false;
      });
    }
    cluster.move(0, to);
    cluster.settled();
    expectAll(cluster, records);
    // Remote replicas are queried only until the local replica has opened the export.
    const bytes = cluster.lines('move-copy-complete')[0]?.bytes as number;
    expect(asked.length).toBeLessThan(bytes / 1_000);
  });
});

/** Makes sources send empty pages with valid checksums until the returned function is called. */
function forgePages(cluster: ClusterFixture): () => void {
  let isFixed = false;
  for (const store of cluster.stores) {
    onSend(store, (_to, kind, body, send) => {
      if (kind !== FrameKind.moveReply || isFixed) return false;
      const { id, reply } = decodeMoveReply(body);
      const page = reply.verdict === MoveReplyStatus.page ? openPage(reply.page, hasher) : undefined;
      if (page === undefined || reply.verdict !== MoveReplyStatus.page) return false;
      send(encodeMoveReply(id, { ...reply, page: sealPage({ ...page, items: new Uint8Array(0) }, hasher) }));
      return true;
    });
  }
  return () => {
    isFixed = true;
  };
}

/** Makes data responses report freeze digests that differ from those of the source leader. */
function forgeDigests(cluster: ClusterFixture): void {
  for (const store of cluster.stores) {
    onSend(store, (_to, kind, body, send) => {
      if (kind !== FrameKind.moveReply) return false;
      const { id, reply } = decodeMoveReply(body);
      if (reply.verdict !== MoveReplyStatus.changes || reply.frozen === undefined) return false;
      const digests = { ...reply.frozen.digests, records: { hi: 1, lo: 1 } };
      send(encodeMoveReply(id, { ...reply, frozen: { ...reply.frozen, digests } }));
      return true;
    });
  }
}

function crashMajority(cluster: ClusterFixture, gid: number): void {
  for (const id of gid === 1 ? ['s1', 's2'] : ['s4', 's5']) cluster.store(id).crash();
}

describe('a copy that differs from its source', () => {
  test('is reported, restarted from the frozen source, and served only once it matches', () => {
    const cluster = twoGroups();
    const { from, to } = ends(cluster);
    const records = filled(cluster);
    let forged = 0;
    for (const store of cluster.stores) {
      onSend(store, (_to, kind, body, send) => {
        if (kind !== FrameKind.moveReply || forged > 0) return false;
        const { id, reply } = decodeMoveReply(body);
        if (reply.verdict !== MoveReplyStatus.page) return false;
        const page = openPage(reply.page, hasher);
        if (page === undefined) return false;
        forged++;
        // Simulate a source that omits records but produces a valid checksum.
        const empty = sealPage({ ...page, items: new Uint8Array(0) }, hasher);
        send(encodeMoveReply(id, { ...reply, page: empty }));
        return true;
      });
    }
    cluster.move(0, to);
    cluster.until(() => cluster.lines('move-digest-mismatch').length > 0);
    expect(cluster.shardOf(from, 0)?.state).toBe(ShardState.frozen);
    expect(cluster.shardOf(to, 0)?.state).not.toBe(ShardState.serving);
    cluster.settled();
    expect(cluster.lines('move-digest-mismatch').length).toBe(1);
    expect(cluster.lines('move-restarted').length).toBe(1);
    expectAll(cluster, records);
  });

  test('is restarted with exponential backoff until the source is fixed', () => {
    const cluster = twoGroups();
    const { to } = ends(cluster);
    const records = filled(cluster);
    const stopForging = forgePages(cluster);
    cluster.move(0, to);
    cluster.until(() => cluster.lines('move-digest-mismatch').length > 1);
    cluster.run(14_000);
    // The delays are 1, 2, 4 and 8 seconds.
    expect(cluster.lines('move-digest-mismatch').length).toBe(5);
    stopForging();
    cluster.settled();
    expectAll(cluster, records);
  });

  test('is attempted a third time from the only remaining source replica', () => {
    const cluster = twoGroups();
    const { from, to } = ends(cluster);
    const records = filled(cluster);
    const stopForging = forgePages(cluster);
    cluster.move(0, to);
    cluster.until(() => cluster.lines('move-digest-mismatch').length === 2);
    stopForging();
    cluster.run(200);
    crashMajority(cluster, from);
    cluster.until(() => cluster.shardOf(to, 0)?.state === ShardState.serving, 5_000);
    expect(cluster.shardOf(to, 0)?.recordCount).toBe(records.length);
  });

  test('is restarted even if the move is paused and its driver crashes', () => {
    const cluster = twoGroups();
    const { to } = ends(cluster);
    const records = filled(cluster);
    const stopForging = forgePages(cluster);
    const moveId = cluster.move(0, to);
    cluster.until(() => cluster.lines('move-digest-mismatch').length === 2);
    stopForging();
    cluster.leader(to).crash();
    controlMove(cluster, 'pause', moveId);
    cluster.until(() => cluster.config.shards[0]?.owner === to);
    expectAll(cluster, records);
  });

  test.each<[string, (cluster: ClusterFixture, source: number) => void]>([
    ['nothing of it is left in the target', () => {}],
    ['its source has one replica left', crashMajority],
    ['the first digests that it receives are wrong', forgeDigests],
  ])('bypasses the concurrency limit under a new driver, although %s', (_what, injectFault) => {
    const cluster = twoGroups({ shardCount: 4 });
    const { from, to } = ends(cluster);
    const other = cluster.config.shards.findLastIndex(({ owner }) => owner === from);
    const records = filled(cluster);
    cluster.fill(cluster.keys(other, 2_000).map((key) => [key, 'x'.repeat(200)] as const));
    const stopForging = forgePages(cluster);
    cluster.move(0, to);
    cluster.until(() => cluster.lines('move-digest-mismatch').length === 4);
    stopForging();
    cluster.policy({ moveBytesPerSecond: 4_000 });
    cluster.move(other, to);
    cluster.until(() => cluster.shardOf(to, other)?.staging !== undefined);
    cluster.policy({ movesPerStore: 1 });
    injectFault(cluster, from);
    cluster.leader(to).crash();
    cluster.until(() => cluster.shardOf(to, 0)?.state === ShardState.serving, 5_000);
    expect(cluster.shardOf(to, 0)?.recordCount).toBe(records.length);
    expect(cluster.shardOf(to, other)?.state).toBe(ShardState.importing);
  });

  test('is not rate-limited by a new driver, because the shard is unavailable', () => {
    const cluster = twoGroups();
    const { to } = ends(cluster);
    const records = filled(cluster, 2_000);
    const stopForging = forgePages(cluster);
    cluster.move(0, to);
    cluster.until(() => cluster.lines('move-digest-mismatch').length === 2);
    stopForging();
    cluster.policy({ moveBytesPerSecond: 8_000 });
    cluster.until(() => cluster.shardOf(to, 0)?.staging?.isComplete === false);
    cluster.leader(to).crash();
    const crashedAtMs = cluster.time.monoMs();
    cluster.until(() => cluster.config.shards[0]?.owner === to);
    expect(cluster.time.monoMs() - crashedAtMs).toBeLessThan(5_000);
    expectAll(cluster, records);
  });

  test('throttles writers after the source trims uncopied changes twice', () => {
    const cluster = twoGroups();
    const { from, to } = ends(cluster);
    const records = filled(cluster, 400);
    cluster.policy({ moveBytesPerSecond: 4_000 });
    const moveId = cluster.move(0, to);
    for (let turn = 1; turn <= 2; turn++) {
      cluster.until(() => (moveProgress(cluster, to)[0]?.bytes ?? 0) > 0);
      cluster.put(records[0]?.[0] as string, records[0]?.[1] as string);
      const revision = cluster.shardOf(from, 0)?.revision as number;
      proposeStep(cluster, from, { step: MoveStep.trimExport, moveId, shard: 0, to: revision });
      cluster.until(() => cluster.lines('move-restarted').length === turn);
    }
    cluster.until(() => cluster.lines('move-throttled').length === 1);
    cluster.policy({ moveBytesPerSecond: 0 });
    cluster.settled();
    expect(cluster.config.shards[0]?.owner).toBe(to);
    expectAll(cluster, records);
  });
});

describe('many moves', () => {
  test('of small shards complete within a few seconds, two at a time if the policy says so', () => {
    const cluster = twoGroups({ shardCount: 100 });
    cluster.policy({ movesPerStore: 2 });
    cluster.fill(Array.from({ length: 2_000 }, (_, at) => [`key ${at}`, `value ${at}`] as const));
    let most = 0;
    const begin = cluster.time.monoMs();
    cluster.admin('leave', { requestId: 'leave', plan: false, gids: [1] });
    while (cluster.config.shards.some(({ owner }) => owner !== 2)) {
      cluster.run(1);
      const running = moveProgress(cluster, 2).filter(({ state }) =>
        /copying|catching-up|cutting-over/.test(state),
      );
      most = Math.max(most, running.length);
    }
    expect(cluster.time.monoMs() - begin).toBeLessThan(5_000);
    expect(most).toBeLessThanOrEqual(2);
    for (let at = 0; at < 2_000; at += 50) expect(cluster.get(`key ${at}`)).toBe(`value ${at}`);
    cluster.until(() => cluster.stores.every((store) => store.node.config.groups.length === 1));
  });

  test('do not wait for one whose source cannot be reached', () => {
    const cluster = ClusterFixture.start({ count: 9, shardCount: 12 });
    cluster.join([1, 's1', 's2', 's3'], [2, 's4', 's5', 's6'], [3, 's7', 's8', 's9']);
    cluster.settled();
    const of = (gid: number): readonly number[] =>
      cluster.config.shards.flatMap(({ owner }, shard) => (owner === gid ? [shard] : []));
    const [dead, live] = [of(2), of(3)];
    for (const id of ['s4', 's5', 's6']) cluster.store(id).crash();
    cluster.policy({ movesPerStore: 1 });
    for (const shard of [...dead, ...live]) cluster.move(shard, 1);
    cluster.until(() => live.every((shard) => cluster.config.shards[shard]?.owner === 1), 20_000);
    const stuck = moveProgress(cluster, 1).filter(({ source }) => source === 2);
    expect(stuck.length).toBe(dead.length);
    for (const { problem } of stuck) expect(problem).toMatch(/group 2/);
    for (const id of ['s4', 's5', 's6']) cluster.store(id).start();
    cluster.settled();
    expect(of(1).length).toBe(12);
  });
});

describe('a hot shard', () => {
  const value = 'x'.repeat(20_000);

  /** Limits moves to 500 kB/s and writes 40 large records round-robin until stopped. */
  function withHotShard(op: Op, written: string, everyMs: number) {
    const cluster = twoGroups({ pieceBytes: 65_536 });
    cluster.policy({ moveBytesPerSecond: 500_000 });
    const keys = cluster.keys(0, 40, 'hot');
    cluster.fill(keys.map((key) => [key, value] as const));
    const writes = { begun: 0, ended: 0, isOver: false };
    const write = (): void => {
      if (writes.isOver) return;
      cluster.write(op, keys[writes.begun++ % keys.length] as string, written, {}, () => writes.ended++);
      cluster.time.set(everyMs, write);
    };
    write();
    const stop = (): number => {
      writes.isOver = true;
      cluster.until(() => writes.ended === writes.begun);
      return writes.ended;
    };
    return { cluster, keys, stop, ...ends(cluster) };
  }

  test('moves by throttling only its own writers', () => {
    const { cluster, keys, stop, to } = withHotShard(Op.put, value, 20);
    cluster.move(0, to);
    const took = cluster.until(() => cluster.config.shards[0]?.owner === to, 60_000);
    expect(took).toBeGreaterThan(1_000);
    expect(cluster.lines('move-throttled').length).toBe(1);
    expect(cluster.put(cluster.keys(1, 1)[0] as string, 'not slowed down').status).toBe(Status.ok);
    expect(cluster.lines('move-active')[0]?.pauseMs).toBeLessThan(300);
    stop();
    for (const key of keys) expect(cluster.get(key)).toBe(value);
  });

  test('moves despite small appends to large records', { tags: 'release' }, () => {
    const { cluster, keys, stop, to } = withHotShard(Op.append, 'y', 20);
    cluster.move(0, to);
    cluster.until(() => cluster.config.shards[0]?.owner === to, 90_000);
    const appended = stop();
    expect(keys.map((key) => cluster.get(key)).join('')).toHaveLength(keys.length * value.length + appended);
  });

  test('is not throttled for writes made while its move was paused', () => {
    const { cluster, stop, to } = withHotShard(Op.put, value, 100);
    const moveId = cluster.move(0, to);
    cluster.until(() => cluster.shardOf(to, 0)?.staging?.isComplete === true);
    for (let pauses = 0; pauses < 12; pauses++) {
      controlMove(cluster, 'pause', moveId);
      cluster.run(4_000);
      controlMove(cluster, 'resume', moveId);
      cluster.run(500);
      expect(cluster.lines('move-throttled')).toEqual([]);
    }
    cluster.until(() => cluster.config.shards[0]?.owner === to);
    stop();
  });
});
