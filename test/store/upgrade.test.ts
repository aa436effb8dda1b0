import { EntryKind, must } from '@flotilla/base';
import { DataGroup, upgradeEntry } from '@flotilla/kv';
import {
  type AdminReply,
  EntryBody,
  entryFormats,
  FrameKind,
  parseAdminResult,
  readClientWelcome,
  readConfig,
  readConfigDelta,
} from '@flotilla/wire';
import { describe, expect, test } from 'vitest';
import { type BenchOptions, type BenchStore, RawClient } from './bench.ts';
import { sendAdmin } from './membership.ts';
import { MoveBench } from './moves-bench.ts';

const ALL = ['s1', 's2', 's3'] as const;
const NEWEST = entryFormats.max;

function restart(bench: MoveBench, store: BenchStore, formatMax: number): void {
  store.crash();
  store.formatMax = formatMax;
  store.start();
  bench.run(3_000);
}

/** A cluster of format `from` with two groups, in which all stores but `outdated` have been upgraded. */
function oldCluster(from: number, outdated: readonly string[] = [], options: BenchOptions = {}): MoveBench {
  const bench = new MoveBench({ shardCount: 4, ...options });
  for (const store of bench.stores) store.formatMax = from;
  bench.bootstrap();
  bench.join([1, ...ALL], [2, ...ALL]);
  bench.settled();
  for (const store of bench.stores) if (!outdated.includes(store.id)) restart(bench, store, NEWEST);
  return bench;
}

/** One attempt through s1, without the retries of the client library. */
function attempt(bench: MoveBench): AdminReply {
  const reply = bench.client().admin('finalizeUpgrade', {});
  bench.until(() => reply.value !== undefined);
  return must(reply.value, 'a reply');
}

function formatOf(store: BenchStore, gid: number): number | undefined {
  const machine = store.node.host.replica(gid)?.machine;
  return machine instanceof DataGroup ? machine.format : undefined;
}

const storageFormats = (bench: MoveBench): number[] => bench.stores.map((store) => store.storageFormat);
const otherGroup = (bench: MoveBench, shard: number): number =>
  bench.config.shards[shard]?.owner === 1 ? 2 : 1;

function expectFinalized(bench: MoveBench): void {
  bench.until(() => ALL.every((id) => [1, 2].every((gid) => formatOf(bench.store(id), gid) === NEWEST)));
  expect(bench.admin('upgradeStatus', {})).toMatchObject({
    state: 'finalized',
    format: NEWEST,
    pendingGroups: [],
  });
  expect(new Set(storageFormats(bench))).toEqual(new Set([NEWEST]));
  expect(bench.fatal()).toEqual([]);
}

describe('bootstrap', () => {
  test('a new cluster starts at the newest format, and each group starts with an upgrade entry', () => {
    const bench = new MoveBench({ count: 4 }).bootstrap();
    const firstKinds = new Map<number, number | undefined>();
    bench.onApplied = (_store, { group: { gid } }, { data }) => {
      if (gid > 0 && data.length > 0 && !firstKinds.has(gid)) firstKinds.set(gid, data[1]);
    };
    bench.join([1, ...ALL], [2, ...ALL]);
    expectFinalized(bench);
    expect([...firstKinds.values()]).toEqual([EntryBody.upgrade, EntryBody.upgrade]);
  });

  test.each(ALL.flatMap((id) => [1, 2].map((from) => [id, from] as const)))(
    'with an old binary on %s it starts at format %i',
    (id, from) => {
      const bench = new MoveBench();
      bench.store(id).formatMax = from;
      bench.serving();
      expect([bench.config.format, ...storageFormats(bench)]).toEqual([from, from, from, from]);
    },
  );
});

describe.each([1, 2])('before finalization of format %i', (from) => {
  test('upgraded stores write no newer format, and can be rolled back', () => {
    const bench = oldCluster(from);
    const formats = new Set<number>();
    bench.onApplied = (_store, _replica, { kind, data }) => {
      if (kind === EntryKind.normal && data.length > 0) formats.add(data[0] as number);
    };
    bench.put('k', 'v');
    bench.join([3, ...ALL]);
    bench.settled();
    expect(bench.admin('upgradeStatus', {})).toMatchObject({
      state: 'ready',
      format: from,
      targetFormat: NEWEST,
    });
    const { health, problems } = bench.admin('status', { after: '' });
    expect(health).toBe('healthy');
    expect(problems.filter(({ command }) => command === 'flotilla upgrade finalize')).toHaveLength(1);
    expect([Math.max(...formats), ...storageFormats(bench)]).toEqual([from, from, from, from]);
    for (const store of bench.stores) restart(bench, store, from);
    expect(bench.get('k')).toBe('v');
  });

  test('a change of format 2 is accepted only if the cluster has that format', () => {
    const bench = oldCluster(from);
    const change = (): unknown => sendAdmin(bench, 'policy', { replaceAfterMs: 5_000 });
    if (from === 1) expect(change).toThrow('flotilla upgrade finalize');
    else expect(change()).toMatchObject({ result: { changed: true } });
  });

  test('outdated and unreachable stores are named, and rollback stays possible', () => {
    const bench = oldCluster(from, ['s2'], { count: 4 });
    bench.store('s4').crash();
    expect(attempt(bench)).toMatchObject({
      code: 'upgrade-blocked',
      message: expect.stringMatching(/on s2 does not support format 3.*s4 cannot be reached/),
    });
    bench.run(100);
    expect(storageFormats(bench)).toEqual([from, from, from, from]);
    restart(bench, bench.store('s2'), NEWEST);
    bench.admin('forget', { requestId: 'f', store: 's4' });
    expect(bench.admin('finalizeUpgrade', {}).changed).toBe(true);
  });

  test('an open move is named, and rollback stays possible', () => {
    const bench = oldCluster(from);
    bench.fill(bench.keys(0, 200).map((key) => [key, 'x'.repeat(5_000)]));
    bench.policy({ moveBytesPerSecond: 1_000 });
    const moveId = bench.move(0, otherGroup(bench, 0));
    expect(attempt(bench)).toMatchObject({ message: expect.stringContaining(`shard 0 in move ${moveId}`) });
    bench.run(100);
    expect(storageFormats(bench)).toEqual([from, from, from]);
  });
});

describe.each([1, 2])('finalization of format %i', (from) => {
  test('switches quiesced groups, is idempotent, and moves work afterwards', () => {
    const bench = oldCluster(from);
    bench.run(10_000);
    expect(bench.leader(1).node.host.replica(1)?.quiet.isQuiesced).toBe(true);
    expect(bench.admin('finalizeUpgrade', {}).changed).toBe(true);
    expectFinalized(bench);
    expect(bench.admin('finalizeUpgrade', {}).changed).toBe(false);
    const appenders = bench.keys(0, 2).map((key) => bench.appender(key));
    bench.move(0, otherGroup(bench, 0));
    bench.settled();
    bench.check(appenders);
  });

  test('waits until every storage format is durable, and resumes after a crash', () => {
    const bench = oldCluster(from);
    const slow = bench.store('s3');
    slow.raiseMs = 60_000;
    attempt(bench);
    bench.run(100);
    expect(attempt(bench)).toMatchObject({ retry: 'backoff', message: expect.stringContaining('for s3 to') });
    expect([bench.config.format, ...storageFormats(bench)]).toEqual([from, NEWEST, NEWEST, from]);
    slow.raiseMs = 1;
    for (const store of bench.stores) restart(bench, store, NEWEST);
    bench.admin('finalizeUpgrade', {});
    expectFinalized(bench);
  });

  test('completes without the client if all stores crash when the format is committed', () => {
    const bench = oldCluster(from);
    attempt(bench);
    bench.run(100);
    bench.client().admin('finalizeUpgrade', {});
    bench.until(() => bench.stores.some((store) => store.node.config.format === NEWEST));
    for (const store of bench.stores) store.crash();
    for (const store of bench.stores) store.start();
    expectFinalized(bench);
  });

  test('an old store cannot join once storage formats are raised; a new one raises its own before it registers', () => {
    const bench = oldCluster(from, [], { count: 4 });
    const late = bench.store('s4');
    const isRegistered = (): boolean => bench.config.stores.some(({ storeId }) => storeId === 's4');
    late.wipe();
    bench.run(100);
    bench.admin('forget', { requestId: 'f', store: 's4' });
    attempt(bench);
    bench.run(100);
    restart(bench, late, from);
    expect([bench.config.format, isRegistered()]).toEqual([from, false]);
    expect(late.events.join()).toContain('wrong-format');
    bench.admin('finalizeUpgrade', {});
    late.raiseMs = 5_000;
    restart(bench, late, NEWEST);
    bench.until(isRegistered);
    expect(late.storageFormat).toBe(NEWEST);
  });

  test('a group receives no shard until it has switched', () => {
    const bench = oldCluster(from);
    const target = otherGroup(bench, 0);
    const { host } = bench.leader(target).node;
    const propose = host.propose.bind(host);
    host.propose = (replica, proposal) => {
      if (replica.group.gid === target && proposal.data[1] === EntryBody.upgrade) proposal.lost();
      else propose(replica, proposal);
    };
    bench.admin('finalizeUpgrade', {});
    bench.move(0, target);
    bench.run(1_000);
    expect(bench.admin('upgradeStatus', {})).toMatchObject({ state: 'finalizing', pendingGroups: [target] });
    expect(bench.shardOf(target, 0)).toBeUndefined();
    host.propose = propose;
    bench.settled();
    expect(bench.config.shards[0]?.owner).toBe(target);
  });

  test.each([
    [1, 3],
    [2, 4],
  ])('a protocol %i client receives deltas, welcomes and config replies in layout %i', (protocol, layout) => {
    const bench = oldCluster(from);
    const follower = must(
      bench.stores.find((store) => store !== bench.leader(0)),
      'a follower',
    );
    const connect = (): RawClient => {
      const client = new RawClient(bench, follower.id);
      client.hello({ protocolMax: protocol });
      bench.until(() => client.isWelcome);
      return client;
    };
    const bodyOf = (client: RawClient, wanted: number): Uint8Array =>
      must(
        client.frames.findLast(({ kind }) => kind === wanted),
        'the frame',
      ).body;
    const early = connect();
    bench.admin('finalizeUpgrade', {});
    const reply = early.admin('config', {});
    bench.run(200);
    const delta = bodyOf(early, FrameKind.configDelta);
    const welcome = readClientWelcome(bodyOf(connect(), FrameKind.welcome)).config;
    const { config } = parseAdminResult('config', reply.value?.ok ? reply.value.result : undefined);
    expect([delta[0], welcome[0], config[0]]).toEqual([layout, layout, layout]);
    expect(readConfigDelta(delta).number).toBe(bench.config.number);
    const { auto, moveBytesPerSecond, movesPerStore } = bench.config.policy;
    const inFormat1 = { ...bench.config, format: 1, policy: { auto, moveBytesPerSecond, movesPerStore } };
    for (const bytes of [welcome, config])
      expect(readConfig(bytes)).toEqual(protocol === 1 ? inFormat1 : bench.config);
  });
});

test('status asks for a newer binary when a replica meets a newer format, and the replica is not replaced', () => {
  const bench = new MoveBench().serving();
  const store = must(
    bench.stores.find((each) => each !== bench.leader(1)),
    'a follower',
  );
  const replica = must(store.node.host.replica(1), 'a replica');
  const { groups } = bench.config;
  store.node.host.attempt(replica, () => replica.machine.apply(99, upgradeEntry(NEWEST + 1), undefined));
  bench.run(60_000);
  const { problems } = bench.admin('status', { after: '' });
  expect(problems).toContainEqual(
    expect.objectContaining({ what: `the replica of group 1 on ${store.id} is waiting for a newer binary` }),
  );
  expect(JSON.stringify([problems, store.node.readiness()])).not.toMatch(/quarantine|flotilla replace/);
  expect(store.node.figures().quarantined).toBe(0);
  expect(bench.config.groups).toEqual(groups);
});
