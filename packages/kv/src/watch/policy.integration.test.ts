import { Prng, Reader, utf8Decode, Writer } from '@flotilla/base';
import {
  defaultWatchPolicy,
  encodeFeedStamp,
  encodeFilter,
  FEED_RENEWAL_MS,
  FilterKind,
  Flag,
  limits,
  MoveAnswer,
  Op,
  POLL_BYTES_MAX,
  type Result,
  readPollResult,
  Status,
  type WatchFilter,
  type WatchPolicy,
} from '@flotilla/wire';
import { describe, expect, test } from 'vitest';
import { upgradeEntry, watchPolicyEntry } from '../entries.ts';
import { Move } from '../testing/move.ts';
import { bytes, KvRig } from '../testing/rig.ts';

// The rules of watches from format 3 on. `watch.integration.test.ts` covers those of format 2.

const [ALICE, BOB] = [1, 2];
const KILOBYTE = 'x'.repeat(1_000);
const prefix = (text: string, previous = false): WatchFilter => ({
  kind: FilterKind.prefix,
  key: bytes(text),
  previous,
});

function withPolicy(policy: Partial<WatchPolicy> = {}, rig: KvRig = KvRig.serving([0, 1])): KvRig {
  rig.apply(upgradeEntry(3));
  rig.apply(watchPolicyEntry({ ...defaultWatchPolicy, ...policy }));
  return rig;
}

function run(rig: KvRig, op: Op, filter: WatchFilter, owner: number, { victim = 0, shard = 0 } = {}): Result {
  return rig.run(
    { op, shard, key: encodeFeedStamp({ owner, victim }), value: encodeFilter(filter) },
    { format: 2 },
  );
}

function passTime(rig: KvRig, ms: number): void {
  rig.now += ms;
  while ((rig.group.dueAt() ?? Number.POSITIVE_INFINITY) <= rig.now) {
    const entry = rig.group.timeEntry(rig.now);
    if (entry !== undefined) rig.apply(entry);
  }
}

/** Opens a feed. The result reads all events since then, as `key=value<previous`, or returns `expired`. */
function open(first: KvRig, filter: WatchFilter, opener: number, shard = 0) {
  const { version: start } = run(first, Op.openFeed, filter, opener, { shard }) as { version: number };
  return ({ rig = first, epoch = 1, owner = opener } = {}): string[] | 'expired' => {
    const lines: string[] = [];
    for (let revision = start, more = true; more;) {
      const positions = [{ shard, epoch, depth: 0, revision }];
      const out = new Writer();
      rig.group.polls.read(
        { request: 1, gid: 7, mayWait: false, bytesMax: 0, filter, positions },
        POLL_BYTES_MAX,
        out,
        owner,
      );
      const result = readPollResult(new Reader(out.finish()), filter.previous);
      if (result.status !== Status.events) return 'expired';
      const text = (part: Uint8Array): string => utf8Decode(part.subarray(0, 8));
      for (const { key, value, previous } of result.events)
        lines.push(`${text(key)}=${text(value)}${previous === undefined ? '' : `<${text(previous)}`}`);
      ({ revision, more } = result);
    }
    return lines;
  };
}

describe('previous values', () => {
  test('each kind of write reports the value that it replaced, only to the feeds that ask', () => {
    const rig = withPolicy();
    rig.put('a', '');
    const [asking, plain] = [open(rig, prefix('', true), 0), open(rig, prefix(''), 0)];
    rig.put('a', '1');
    rig.put('a', '2', { op: Op.append });
    rig.put('a', '3', { op: Op.increment, flags: Flag.ttl, ttl: 500 });
    rig.now += 500;
    rig.put('a', '4');
    rig.put('a', 'b', { op: Op.deleteRange });
    expect(asking()).toEqual(['a=1<', 'a=12<1', 'a=15<12', 'a=<15', 'a=4', 'a=<4']);
    expect(plain()).toEqual(['a=1', 'a=12', 'a=15', 'a=', 'a=4', 'a=']);
  });

  test('format 2 refuses them, and ignores the stamp', () => {
    const rigs = [KvRig.serving(), KvRig.serving()] as const;
    for (const [owner, rig] of rigs.entries()) {
      rig.apply(upgradeEntry(2));
      expect(run(rig, Op.openFeed, prefix('', true), owner).status).toBe(Status.refused);
      run(rig, Op.openFeed, prefix(''), owner);
      rig.put('a', '1');
    }
    expect(rigs[1].dump()).toEqual(rigs[0].dump());
  });
});

describe('retention', () => {
  test('the shards of a group share its budget, and the oldest events go first', () => {
    const rig = withPolicy({ retentionBytes: 50_000 });
    const [old, busy] = [open(rig, prefix('old'), 0, 1), open(rig, prefix(''), 0)];
    const recent = open(rig, prefix('new'), 0, 1);
    rig.put('old', '1', { shard: 1 });
    for (let count = 0; count < 50; count++) {
      rig.now += 10;
      rig.put('a', KILOBYTE);
      if (count === 40) rig.put('new', '1', { shard: 1 });
      expect(rig.group.polls.usage.historyBytes).toBeLessThanOrEqual(50_000);
    }
    expect([old(), busy(), recent()]).toEqual(['expired', 'expired', ['new=1']]);
    expect(rig.group.polls.usage.historyBytes).toBeGreaterThan(45_000);
  });

  test('only the user with the most history loses events', () => {
    const rig = withPolicy({ retentionBytes: 50_000 });
    const [alice, shared] = [open(rig, prefix(''), ALICE), open(rig, prefix('b'), ALICE)];
    const bob = open(rig, prefix('b'), BOB);
    for (let count = 0; count < 20; count++) rig.put('b', KILOBYTE);
    for (let count = 0; count < 200; count++) rig.put('a', KILOBYTE);
    expect([alice(), bob().length]).toEqual(['expired', 20]);
    rig.restart();
    expect([shared().length, bob().length]).toEqual([20, 20]);
  });

  test('time entries apply a lower budget and the retention time, with bounded work', () => {
    const rig = withPolicy();
    open(rig, prefix(''), ALICE);
    for (let count = 0; count < 12; count++) rig.put('a', 'x'.repeat(limits.valueBytes));
    const read = open(rig, prefix(''), ALICE);
    rig.put('a', '1');
    rig.apply(watchPolicyEntry({ ...defaultWatchPolicy, retentionBytes: 8_192, retentionMs: 8_000 }));
    rig.time([{ shard: 0, items: 1 }]);
    expect(rig.group.polls.usage.historyBytes).toBeLessThan(9 * limits.valueBytes);
    expect(rig.group.polls.usage.historyBytes).toBeGreaterThan(7 * limits.valueBytes);
    rig.restart();
    passTime(rig, 7_999);
    expect([read(), rig.group.polls.usage.historyBytes]).toEqual([['a=1'], 130]);
    passTime(rig, 1_100);
    expect(read()).toBe('expired');
  });

  test('after a restart, the reader of a quiet feed does not scan the history of a busy one', () => {
    const rig = withPolicy();
    const filter = prefix('quiet');
    const { version: revision } = run(rig, Op.openFeed, filter, 0) as { version: number };
    open(rig, prefix('busy'), 0);
    rig.put('busy', '1');
    rig.restart();
    const positions = [{ shard: 0, epoch: 1, depth: 0, revision }];
    expect(
      rig.group.polls.isIdle({ request: 1, gid: 7, mayWait: true, bytesMax: 1, filter, positions }),
    ).toBe(true);
  });
});

describe('feeds', () => {
  test('at its limit a user loses only the feed that the leader names, unless that was renewed', () => {
    const rig = withPolicy({ prefixFeeds: 2 });
    const opens = (name: string, owner: number, victim = 0) =>
      run(rig, Op.openFeed, prefix(name), owner, { victim }).status;
    expect(['a', 'b', 'c'].map((name) => opens(name, ALICE))).toEqual([
      Status.ok,
      Status.ok,
      Status.tooManyFeeds,
    ]);
    const [a = 0, b = 0] = Array.from(
      rig.group.polls.full(0, prefix('c'), ALICE)?.feeds ?? [],
      (feed) => feed.renewedRevision,
    );
    expect([opens('c', BOB), opens('d', BOB), opens('e', BOB, b)]).toEqual([
      Status.ok,
      Status.ok,
      Status.tooManyFeeds,
    ]);
    run(rig, Op.renewFeed, prefix('a'), ALICE);
    expect([opens('e', ALICE, a), opens('e', ALICE, b)]).toEqual([Status.tooManyFeeds, Status.ok]);
    expect(run(rig, Op.renewFeed, prefix('b'), ALICE).status).toBe(Status.cursorExpired);
    // The shard is crowded now, and a further user still gets a share.
    expect([opens('a', 3), opens('b', 3)]).toEqual([Status.ok, Status.tooManyFeeds]);
  });

  test('a feed outlives its last renewal by the retention time and the interval of renewals', () => {
    const rig = withPolicy({ retentionMs: 7_200_000 });
    const read = open(rig, prefix('a'), ALICE);
    passTime(rig, 7_200_000 + FEED_RENEWAL_MS - 1);
    expect(read()).toEqual([]);
    passTime(rig, 61_000);
    expect([read(), rig.group.polls.hasFeeds]).toEqual(['expired', false]);
  });

  test('a cursor of format 2 or of another user resumes', () => {
    const rig = KvRig.serving();
    rig.apply(upgradeEntry(2));
    const old = open(rig, prefix('a'), ALICE);
    rig.put('a', '1');
    withPolicy({}, rig);
    const ofBob = open(rig, prefix('b'), BOB);
    open(rig, prefix('a'), ALICE);
    rig.put('a', '2');
    rig.put('b', '3');
    rig.restart();
    expect(run(rig, Op.renewFeed, prefix('b'), ALICE).status).toBe(Status.ok);
    expect([old(), ofBob({ owner: ALICE }), rig.group.polls.usage.feeds]).toEqual([
      ['a=1', 'a=2'],
      ['b=3'],
      2,
    ]);
  });
});

test('a move carries the largest events of several users, and frees the budget of its source', () => {
  const [source, target] = [withPolicy(), withPolicy({}, new KvRig({ gid: 8 }))];
  const readers = [0, 1, 2, 3].map((owner) => open(source, prefix('', true), 3 - owner));
  source.put('a', '1'.repeat(limits.valueBytes));
  const move = new Move(source, target);
  move.begin();
  move.copy();
  source.put('a', '2'.repeat(limits.valueBytes));
  const { usage } = source.group.polls;
  move.copy();
  expect(move.finish().answer).toBe(MoveAnswer.active);
  for (const read of readers)
    expect(read({ rig: target, epoch: 2 })).toEqual(['a=11111111', 'a=22222222<11111111']);
  expect([
    target.group.polls.usage,
    source.group.polls.usage.historyBytes,
    source.group.polls.hasFeeds,
  ]).toEqual([usage, 0, false]);
});

test.each([1, 2, 3])('restarts do not change the stored state (seed %i)', (seed) => {
  const policy = { retentionBytes: 8_192, prefixFeeds: 3 };
  const rigs = [withPolicy(policy), withPolicy(policy)] as const;
  const random = new Prng(seed);
  for (let step = 0; step < 250; step++) {
    const name = ['a', 'ab', 'ac', 'b'][random.below(4)] as string;
    const filter = prefix(name.slice(0, random.below(3)), random.chance(0.3));
    const [owner, shard, ms] = [random.below(4), random.below(2), random.below(1_200_000)];
    const victim = (rig: KvRig) => rig.group.polls.full(shard, filter, owner)?.feeds.oldest?.renewedRevision;
    const actions: ((rig: KvRig) => unknown)[] = [
      (rig) => rig.put(name, 'x'.repeat(step), { shard }),
      (rig) => rig.put(name, KILOBYTE, { shard, flags: Flag.ttl, ttl: ms + 1 }),
      (rig) => rig.put(name, 'c', { shard, op: Op.deleteRange }),
      (rig) => run(rig, Op.openFeed, filter, owner, { shard, victim: victim(rig) }),
      (rig) => run(rig, Op.renewFeed, filter, owner, { shard }),
      (rig) => passTime(rig, ms),
    ];
    const action = actions[random.below(actions.length)] as (rig: KvRig) => unknown;
    const [result, again] = rigs.map((rig) => [action(rig), rig.group.polls.usage]);
    expect(again).toEqual(result);
    rigs[1].restart();
  }
  expect(rigs[1].dump()).toEqual(rigs[0].dump());
});
