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
import { describe, expect, test, vi } from 'vitest';
import type { BenchStore, RawClient } from './bench.ts';
import { MoveBench } from './moves-bench.ts';

// These tests run whole clusters, which is slow on a busy machine.
vi.setConfig({ testTimeout: 60_000 });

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
function onSend(store: BenchStore, rule: Rule): void {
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
function append(bench: MoveBench, client: RawClient, command: AppendRequest): Result {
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
  bench.until(() => client.batches.has(request));
  const reply = client.batches.get(request);
  if (reply === undefined || !('results' in reply)) throw new Error(`batch status ${reply?.status}`);
  return readResult(reply.results);
}

function twoGroups(options: { shardCount?: number; pieceBytes?: number } = {}): MoveBench {
  const bench = MoveBench.with({ count: 6, shardCount: 2, pieceBytes: 2_000, ...options });
  bench.join([1, 's1', 's2', 's3'], [2, 's4', 's5', 's6']);
  bench.settled();
  return bench;
}

function ends(bench: MoveBench): { from: number; to: number } {
  const from = bench.config.shards[0]?.owner as number;
  return { from, to: 3 - from };
}

function filled(bench: MoveBench, count = 200): readonly (readonly [string, string])[] {
  const records = bench.keys(0, count).map((key) => [key, `value of ${key}`] as const);
  bench.fill(records);
  return records;
}

function expectAll(bench: MoveBench, records: readonly (readonly [string, string])[]): void {
  for (const [key, value] of records) expect(bench.get(key)).toBe(value);
}

describe('a shard move preserves', () => {
  test('session results, so that a write retried on the target is not applied twice', () => {
    const bench = twoGroups();
    const { from, to } = ends(bench);
    const [key] = bench.keys(0, 1) as [string];
    const there = bench.client(bench.leader(from));
    const { session } = there;
    const first = append(bench, there, { session, gid: from, epoch: 1, seq: 1, key, word: 'once' });
    expect(first.status).toBe(Status.ok);
    bench.move(0, to);
    bench.settled();
    const here = bench.client(bench.leader(to));
    expect(append(bench, there, { session, gid: from, epoch: 1, seq: 1, key, word: 'once' })).toMatchObject({
      status: Status.wrongGroup,
      gid: to,
      epoch: 2,
    });
    const again = append(bench, here, { session, gid: to, epoch: 2, seq: 1, key, word: 'once' });
    expect(again).toEqual(first);
    const next = append(bench, here, { session, gid: to, epoch: 2, seq: 2, key, word: ' more' });
    expect(next).toMatchObject({ status: Status.ok, version: 2 });
    expect(bench.get(key)).toBe('once more');
  });

  test('record expiry times', () => {
    const bench = twoGroups();
    const { to } = ends(bench);
    const [short, long, forever] = bench.keys(0, 3) as [string, string, string];
    bench.put(short, 'short', 3_000);
    bench.put(long, 'long', 20_000);
    bench.put(forever, 'forever');
    bench.move(0, to);
    bench.settled();
    expect([short, long, forever].map((key) => bench.get(key))).toEqual(['short', 'long', 'forever']);
    bench.run(5_000);
    expect([short, long, forever].map((key) => bench.get(key))).toEqual([undefined, 'long', 'forever']);
    bench.run(18_000);
    expect([short, long, forever].map((key) => bench.get(key))).toEqual([undefined, undefined, 'forever']);
    // The new group deletes the expired records and does not merely hide them.
    bench.until(() => bench.shardOf(to, 0)?.recordCount === 1);
  });
});

describe('move frames', () => {
  test.each([1, 2, 3, 4])('can be lost, delayed and duplicated, and the move completes (seed %i)', (seed) => {
    const bench = twoGroups({ pieceBytes: 4_000 });
    const { to } = ends(bench);
    const records = filled(bench);
    const appenders = bench.keys(0, 2, 'word').map((key) => bench.appender(key, 8, 25));
    const random = new Prng(seed);
    for (const store of bench.stores) {
      onSend(store, (_to, kind, body, send) => {
        if (!moveFrames.includes(kind)) return false;
        const copy = body.slice();
        const dice = random.below(20);
        if (dice < 3) return true;
        if (dice < 10) bench.time.set(random.below(3_000), () => send(copy));
        return dice < 6;
      });
    }
    bench.move(0, to);
    bench.settled(120_000);
    expect(bench.config.shards[0]?.owner).toBe(to);
    bench.check(appenders);
    expectAll(bench, records);
    expect(bench.lines('move-digest-mismatch')).toEqual([]);
    expect(bench.lines('frame-refused')).toEqual([]);
    // The remaining delayed frames arrive after the move is closed.
    bench.run(5_000);
    expect(bench.shardOf(to, 0)?.state).toBe(ShardState.serving);
    expectAll(bench, records.slice(0, 10));
  });

  test('are requested again when corrupted in transit', () => {
    const bench = twoGroups();
    const { to } = ends(bench);
    const records = filled(bench);
    let damaged = 0;
    for (const store of bench.stores) {
      onSend(store, (_to, kind, body) => {
        // Corrupt the page before the frame is sealed, so that only the page checksum detects it.
        if (kind === FrameKind.moveReply && body.length > 500 && damaged < 5) {
          body[400] = (body[400] as number) ^ 1;
          damaged++;
        }
        return false;
      });
    }
    bench.move(0, to);
    bench.settled();
    expect(damaged).toBe(5);
    expect(bench.lines('move-piece-damaged').length).toBe(5);
    expectAll(bench, records);
    expect(bench.lines('move-digest-mismatch')).toEqual([]);
  });

  test('are not needed when the target leader shares a store with a source replica', () => {
    const bench = MoveBench.with({ count: 4, shardCount: 2, pieceBytes: 500 });
    bench.join([1, 's1', 's2', 's3'], [2, 's2', 's3', 's4']);
    bench.settled();
    const { from, to } = ends(bench);
    bench.lead(from, 's2');
    bench.lead(to, 's3');
    const records = filled(bench);
    bench.policy({ moveBytesPerSecond: 20_000 });
    const asked: string[] = [];
    for (const store of bench.stores) {
      onSend(store, (to, kind) => {
        if (kind === FrameKind.moveAsk) asked.push(to);
        return false;
      });
    }
    bench.move(0, to);
    bench.settled();
    expectAll(bench, records);
    // Remote replicas are queried only until the local replica has opened the export.
    const bytes = bench.lines('move-copy-complete')[0]?.bytes as number;
    expect(asked.length).toBeLessThan(bytes / 1_000);
  });
});

/** Makes sources send empty pages with valid checksums until the returned function is called. */
function forgePages(bench: MoveBench): () => void {
  let isFixed = false;
  for (const store of bench.stores) {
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
function forgeDigests(bench: MoveBench): void {
  for (const store of bench.stores) {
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

function crashMajority(bench: MoveBench, gid: number): void {
  for (const id of gid === 1 ? ['s1', 's2'] : ['s4', 's5']) bench.store(id).crash();
}

describe('a copy that differs from its source', () => {
  test('is reported, restarted from the frozen source, and served only once it matches', () => {
    const bench = twoGroups();
    const { from, to } = ends(bench);
    const records = filled(bench);
    let forged = 0;
    for (const store of bench.stores) {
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
    bench.move(0, to);
    bench.until(() => bench.lines('move-digest-mismatch').length > 0);
    expect(bench.shardOf(from, 0)?.state).toBe(ShardState.frozen);
    expect(bench.shardOf(to, 0)?.state).not.toBe(ShardState.serving);
    bench.settled();
    expect(bench.lines('move-digest-mismatch').length).toBe(1);
    expect(bench.lines('move-restarted').length).toBe(1);
    expectAll(bench, records);
  });

  test('is restarted with exponential backoff until the source is fixed', () => {
    const bench = twoGroups();
    const { to } = ends(bench);
    const records = filled(bench);
    const stopForging = forgePages(bench);
    bench.move(0, to);
    bench.until(() => bench.lines('move-digest-mismatch').length > 1);
    bench.run(14_000);
    // The delays are 1, 2, 4 and 8 seconds.
    expect(bench.lines('move-digest-mismatch').length).toBe(5);
    stopForging();
    bench.settled();
    expectAll(bench, records);
  });

  test('is attempted a third time from the only remaining source replica', () => {
    const bench = twoGroups();
    const { from, to } = ends(bench);
    const records = filled(bench);
    const stopForging = forgePages(bench);
    bench.move(0, to);
    bench.until(() => bench.lines('move-digest-mismatch').length === 2);
    stopForging();
    bench.run(200);
    crashMajority(bench, from);
    bench.until(() => bench.shardOf(to, 0)?.state === ShardState.serving, 5_000);
    expect(bench.shardOf(to, 0)?.recordCount).toBe(records.length);
  });

  test('is restarted even if the move is paused and its driver crashes', () => {
    const bench = twoGroups();
    const { to } = ends(bench);
    const records = filled(bench);
    const stopForging = forgePages(bench);
    const moveId = bench.move(0, to);
    bench.until(() => bench.lines('move-digest-mismatch').length === 2);
    stopForging();
    bench.leader(to).crash();
    bench.order('pause', moveId);
    bench.until(() => bench.config.shards[0]?.owner === to);
    expectAll(bench, records);
  });

  test.each<[string, (bench: MoveBench, source: number) => void]>([
    ['nothing of it is left in the target', () => {}],
    ['its source has one replica left', crashMajority],
    ['the first digests that it receives are wrong', forgeDigests],
  ])('bypasses the concurrency limit under a new driver, although %s', (_what, injectFault) => {
    const bench = twoGroups({ shardCount: 4 });
    const { from, to } = ends(bench);
    const other = bench.config.shards.findLastIndex(({ owner }) => owner === from);
    const records = filled(bench);
    bench.fill(bench.keys(other, 2_000).map((key) => [key, 'x'.repeat(200)] as const));
    const stopForging = forgePages(bench);
    bench.move(0, to);
    bench.until(() => bench.lines('move-digest-mismatch').length === 4);
    stopForging();
    bench.policy({ moveBytesPerSecond: 4_000 });
    bench.move(other, to);
    bench.until(() => bench.shardOf(to, other)?.staging !== undefined);
    bench.policy({ movesPerStore: 1 });
    injectFault(bench, from);
    bench.leader(to).crash();
    bench.until(() => bench.shardOf(to, 0)?.state === ShardState.serving, 5_000);
    expect(bench.shardOf(to, 0)?.recordCount).toBe(records.length);
    expect(bench.shardOf(to, other)?.state).toBe(ShardState.importing);
  });

  test('is not rate-limited by a new driver, because the shard is unavailable', () => {
    const bench = twoGroups();
    const { to } = ends(bench);
    const records = filled(bench, 2_000);
    const stopForging = forgePages(bench);
    bench.move(0, to);
    bench.until(() => bench.lines('move-digest-mismatch').length === 2);
    stopForging();
    bench.policy({ moveBytesPerSecond: 8_000 });
    bench.until(() => bench.shardOf(to, 0)?.staging?.isComplete === false);
    bench.leader(to).crash();
    const crashedAtMs = bench.time.monoMs();
    bench.until(() => bench.config.shards[0]?.owner === to);
    expect(bench.time.monoMs() - crashedAtMs).toBeLessThan(5_000);
    expectAll(bench, records);
  });

  test('throttles writers after the source trims uncopied changes twice', () => {
    const bench = twoGroups();
    const { from, to } = ends(bench);
    const records = filled(bench, 400);
    bench.policy({ moveBytesPerSecond: 4_000 });
    const moveId = bench.move(0, to);
    for (let turn = 1; turn <= 2; turn++) {
      bench.until(() => (bench.progress(to)[0]?.bytes ?? 0) > 0);
      bench.put(records[0]?.[0] as string, records[0]?.[1] as string);
      const revision = bench.shardOf(from, 0)?.revision as number;
      bench.propose(from, { step: MoveStep.trimExport, moveId, shard: 0, to: revision });
      bench.until(() => bench.lines('move-restarted').length === turn);
    }
    bench.until(() => bench.lines('move-throttled').length === 1);
    bench.policy({ moveBytesPerSecond: 0 });
    bench.settled();
    expect(bench.config.shards[0]?.owner).toBe(to);
    expectAll(bench, records);
  });
});

describe('many moves', () => {
  test('of small shards complete within a few seconds, two at a time', () => {
    const bench = twoGroups({ shardCount: 100 });
    bench.fill(Array.from({ length: 2_000 }, (_, at) => [`key ${at}`, `value ${at}`] as const));
    let most = 0;
    const begin = bench.time.monoMs();
    bench.admin('leave', { requestId: 'leave', plan: false, gids: [1] });
    while (bench.config.shards.some(({ owner }) => owner !== 2)) {
      bench.run(1);
      const running = bench.progress(2).filter(({ state }) => /copying|catching-up|cutting-over/.test(state));
      most = Math.max(most, running.length);
    }
    expect(bench.time.monoMs() - begin).toBeLessThan(5_000);
    expect(most).toBeLessThanOrEqual(2);
    for (let at = 0; at < 2_000; at += 50) expect(bench.get(`key ${at}`)).toBe(`value ${at}`);
    bench.until(() => bench.stores.every((store) => store.node.config.groups.length === 1));
  });

  test('do not wait for one whose source cannot be reached', () => {
    const bench = MoveBench.with({ count: 9, shardCount: 12 });
    bench.join([1, 's1', 's2', 's3'], [2, 's4', 's5', 's6'], [3, 's7', 's8', 's9']);
    bench.settled();
    const of = (gid: number): readonly number[] =>
      bench.config.shards.flatMap(({ owner }, shard) => (owner === gid ? [shard] : []));
    const [dead, live] = [of(2), of(3)];
    for (const id of ['s4', 's5', 's6']) bench.store(id).crash();
    bench.policy({ movesPerStore: 1 });
    for (const shard of [...dead, ...live]) bench.move(shard, 1);
    bench.until(() => live.every((shard) => bench.config.shards[shard]?.owner === 1), 20_000);
    const stuck = bench.progress(1).filter(({ source }) => source === 2);
    expect(stuck.length).toBe(dead.length);
    for (const { problem } of stuck) expect(problem).toMatch(/group 2/);
    for (const id of ['s4', 's5', 's6']) bench.store(id).start();
    bench.settled();
    expect(of(1).length).toBe(12);
  });
});

describe('a hot shard', () => {
  const value = 'x'.repeat(20_000);

  /** Limits moves to 500 kB/s and writes 40 large records round-robin until stopped. */
  function withHotShard(op: Op, written: string, everyMs: number) {
    const bench = twoGroups({ pieceBytes: 65_536 });
    bench.policy({ moveBytesPerSecond: 500_000 });
    const keys = bench.keys(0, 40, 'hot');
    bench.fill(keys.map((key) => [key, value] as const));
    const writes = { begun: 0, ended: 0, isOver: false };
    const write = (): void => {
      if (writes.isOver) return;
      bench.write(op, keys[writes.begun++ % keys.length] as string, written, {}, () => writes.ended++);
      bench.time.set(everyMs, write);
    };
    write();
    const stop = (): number => {
      writes.isOver = true;
      bench.until(() => writes.ended === writes.begun);
      return writes.ended;
    };
    return { bench, keys, stop, ...ends(bench) };
  }

  test('moves by throttling only its own writers', () => {
    const { bench, keys, stop, to } = withHotShard(Op.put, value, 20);
    bench.move(0, to);
    const took = bench.until(() => bench.config.shards[0]?.owner === to, 60_000);
    expect(took).toBeGreaterThan(1_000);
    expect(bench.lines('move-throttled').length).toBe(1);
    expect(bench.put(bench.keys(1, 1)[0] as string, 'not slowed down').status).toBe(Status.ok);
    expect(bench.lines('move-active')[0]?.pauseMs).toBeLessThan(300);
    stop();
    for (const key of keys) expect(bench.get(key)).toBe(value);
  });

  test('moves despite small appends to large records', () => {
    const { bench, keys, stop, to } = withHotShard(Op.append, 'y', 20);
    bench.move(0, to);
    bench.until(() => bench.config.shards[0]?.owner === to, 90_000);
    const appended = stop();
    expect(keys.map((key) => bench.get(key)).join('')).toHaveLength(keys.length * value.length + appended);
  });

  test('is not throttled for writes made while its move was paused', () => {
    const { bench, stop, to } = withHotShard(Op.put, value, 100);
    const moveId = bench.move(0, to);
    bench.until(() => bench.shardOf(to, 0)?.staging?.isComplete === true);
    for (let pauses = 0; pauses < 12; pauses++) {
      bench.order('pause', moveId);
      bench.run(4_000);
      bench.order('resume', moveId);
      bench.run(500);
      expect(bench.lines('move-throttled')).toEqual([]);
    }
    bench.until(() => bench.config.shards[0]?.owner === to);
    stop();
  });
});
