import { Prng, Reader, utf8Decode, Writer } from '@flotilla/base';
import {
  type Command,
  encodeFilter,
  FilterKind,
  Flag,
  limits,
  MoveAnswer,
  Op,
  POLL_BYTES_MAX,
  type Poll,
  type Result,
  readPollResult,
  Status,
  type WatchFilter,
  watchLimits,
} from '@flotilla/wire';
import { describe, expect, test, vi } from 'vitest';
import { upgradeEntry } from '../entries.ts';
import { Move } from '../testing/move.ts';
import { bytes, command, KvRig } from '../testing/rig.ts';
import { scrub } from '../testing/scrub.ts';
import { feedName } from './filter-pool.ts';

const prefix = (text: string): WatchFilter => ({ kind: FilterKind.prefix, key: bytes(text) });
const key = (text: string): WatchFilter => ({ kind: FilterKind.key, key: bytes(text) });
const LARGE = 'x'.repeat(limits.valueBytes);

function upgraded(rig: KvRig = KvRig.serving()): KvRig {
  rig.apply(upgradeEntry(2));
  return rig;
}

function feedCommand(op: Op, filter: WatchFilter): Command {
  return command({ op, key: bytes(''), value: encodeFilter(filter) });
}

function runFeed(rig: KvRig, op: Op, filter: WatchFilter): Result {
  return rig.run(feedCommand(op, filter), { format: 2 });
}

function versionOf(result: Result): number {
  if (result.status !== Status.ok) throw new Error(`status ${result.status}`);
  return result.version;
}

/** Applies time entries as a leader would. Returns their number. */
function passTime(rig: KvRig, ms: number): number {
  rig.now += ms;
  let count = 0;
  for (; (rig.group.dueAt() ?? Number.POSITIVE_INFINITY) <= rig.now; count++) {
    const entry = rig.group.timeEntry(rig.now);
    if (entry !== undefined) rig.apply(entry);
  }
  return count;
}

/** Follows one feed of shard 0. */
class Follower {
  readonly filter: WatchFilter;
  revision: number;
  epoch = 1;
  readonly revisions: number[] = [];

  constructor(rig: KvRig, filter: WatchFilter) {
    this.filter = filter;
    this.revision = versionOf(runFeed(rig, Op.openFeed, filter));
  }

  get poll(): Poll {
    const positions = [{ shard: 0, epoch: this.epoch, depth: 0, revision: this.revision }];
    return { request: 1, gid: 7, mayWait: true, bytesMax: 0, filter: this.filter, positions };
  }

  once(rig: KvRig, bytesMax: number = POLL_BYTES_MAX): ReturnType<typeof readPollResult> {
    const out = new Writer();
    rig.group.polls.read(this.poll, bytesMax, out);
    return readPollResult(new Reader(out.finish()));
  }

  /** Reads to the end. A put is `key=value`, a delete `-key`. */
  read(rig: KvRig, bytesMax?: number): string[] {
    const lines: string[] = [];
    for (let more = true; more;) {
      const result = this.once(rig, bytesMax);
      if (result.status !== Status.events) throw new Error(`status ${result.status}`);
      for (const event of result.events) {
        const name = utf8Decode(event.key);
        lines.push(
          event.createVersion === 0 ? `-${name}` : `${name}=${utf8Decode(event.value.subarray(0, 8))}`,
        );
        this.revisions.push(event.revision);
      }
      ({ more, revision: this.revision } = result);
    }
    return lines;
  }
}

describe('events', () => {
  test('each kind of write emits its effect to the feeds that match', () => {
    const rig = upgraded();
    rig.put('a/old', '0');
    const [all, one] = [new Follower(rig, prefix('a/')), new Follower(rig, key('a/1'))];
    const version = versionOf(rig.put('a/1', '1'));
    rig.put('a/1', '2', { op: Op.append });
    rig.put('a/1', '3', { op: Op.increment });
    rig.put('a/10', '');
    rig.put('b', 'x');
    rig.put('a/1', '', { op: Op.delete });
    expect(all.read(rig)).toEqual(['a/1=1', 'a/1=12', 'a/1=15', 'a/10=', '-a/1']);
    expect(one.read(rig)).toEqual(['a/1=1', 'a/1=12', 'a/1=15', '-a/1']);
    expect(one.revisions[0]).toBe(version);
  });

  test('failed conditions, deletes of absent keys and retries emit nothing', () => {
    const rig = upgraded();
    const follower = new Follower(rig, prefix(''));
    rig.put('a', '1', { flags: Flag.ifPresent });
    rig.put('a', '', { op: Op.delete });
    rig.put('a', '2', {}, { floor: 50 });
    rig.put('a', '2', {}, { floor: 50 });
    expect(follower.read(rig)).toEqual(['a=2']);
  });

  test.each<[string, (rig: KvRig) => unknown]>([
    ['a range delete', (rig) => rig.put('a', 'z', { op: Op.deleteRange })],
    ['expiry', (rig) => passTime(rig, 1_000)],
  ])('a reader can stop between the keys of %s', (_, remove) => {
    const rig = upgraded();
    for (const name of 'abc') rig.put(name, '1', { flags: Flag.ttl, ttl: 500 });
    const follower = new Follower(rig, prefix(''));
    remove(rig);
    expect(follower.once(rig, 1)).toMatchObject({ more: true, events: { length: 1 } });
    expect(follower.read(rig, 1)).toEqual(['-a', '-b', '-c']);
  });

  test('overwriting an expired record emits its delete first, and the put has the reported version', () => {
    const rig = upgraded();
    const follower = new Follower(rig, key('a'));
    rig.put('a', '1', { flags: Flag.ttl, ttl: 500 });
    rig.now += 500;
    const version = versionOf(rig.put('a', '2'));
    expect(follower.read(rig, 1)).toEqual(['a=1', '-a', 'a=2']);
    expect(follower.revisions.slice(1)).toEqual([version - 1, version]);
    expect(rig.get('a')).toMatchObject({ version, createVersion: version });
  });

  test('an entry reports only the feeds that it changed', () => {
    const rig = upgraded();
    const [first, second] = [new Follower(rig, key('a')), new Follower(rig, key('b'))];
    rig.put('a', '1');
    expect([...rig.group.polls.changes.keys()]).toEqual([feedName(key('a'))]);
    expect([first, second].map(({ poll }) => rig.group.polls.isIdle(poll))).toEqual([false, true]);
    rig.put('c', '1');
    expect([...rig.group.polls.changes.keys()]).toEqual([]);
  });

  test('a poll examines a bounded part of the history', () => {
    const rig = upgraded();
    const [quiet] = [new Follower(rig, key('a')), new Follower(rig, key('b'))];
    for (let at = 0; at < 5; at++) rig.put('b', LARGE);
    rig.put('a', '1');
    expect(quiet.once(rig)).toMatchObject({ more: false, events: { length: 1 } });
    rig.restart();
    expect(quiet.once(rig)).toMatchObject({ more: true, events: [] });
    expect(quiet.read(rig)).toEqual(['a=1']);
  });
});

describe('retention', () => {
  test('a full history expires only the positions that lose an event', () => {
    const rig = upgraded();
    const [slow, fast, quiet] = [
      new Follower(rig, key('a')),
      new Follower(rig, key('a')),
      new Follower(rig, key('b')),
    ];
    for (let at = 1; at <= 8; at++) {
      expect(slow.once(rig, 0).status).toBe(Status.events);
      const version = versionOf(rig.put('a', LARGE));
      expect(fast.read(rig)).toHaveLength(1);
      expect([fast.revisions.at(-1), rig.get('a')]).toMatchObject([version, { version }]);
    }
    expect(rig.group.polls.usage.historyBytes).toBeLessThanOrEqual(watchLimits.historyBytes);
    rig.restart();
    expect(slow.once(rig).status).toBe(Status.cursorExpired);
    expect(quiet.read(rig)).toEqual([]);
    slow.revision = fast.revisions[0] as number;
    expect(slow.read(rig)).toHaveLength(7);
  });

  test('time entries finish a trim that is too large for one entry', () => {
    const rig = upgraded();
    new Follower(rig, prefix(''));
    rig.batch(
      Array.from({ length: 3_000 }, (_, seqOffset) => command({ seqOffset })),
      { floor: 0 },
    );
    for (let at = 0; at < 8; at++) rig.put('a', LARGE, {}, { floor: 3_000 + at });
    expect(rig.group.polls.usage.historyBytes).toBeGreaterThan(watchLimits.historyBytes);
    expect(passTime(rig, 0)).toBe(2);
    expect(rig.group.polls.usage.historyBytes).toBeLessThanOrEqual(watchLimits.historyBytes);
  });

  test('events expire after an hour, and a feed an hour after its renewal', () => {
    const rig = upgraded();
    const follower = new Follower(rig, key('a'));
    rig.put('a', '1');
    passTime(rig, watchLimits.eventLife - 1);
    expect(follower.once(rig)).toMatchObject({ events: { length: 1 } });
    runFeed(rig, Op.renewFeed, key('a'));
    passTime(rig, 61_000);
    expect(follower.once(rig).status).toBe(Status.cursorExpired);
    rig.put('a', '2');
    expect(rig.group.polls.usage.feeds).toBe(1);
    passTime(rig, watchLimits.feedLife);
    expect(rig.group.polls.usage).toEqual({ feeds: 0, historyBytes: 0 });
    expect(runFeed(rig, Op.renewFeed, key('a')).status).toBe(Status.cursorExpired);
    expect(rig.group.dueAt()).toBeUndefined();
  });

  test('a feed that is opened again does not hide the changes that it missed', () => {
    const rig = upgraded();
    const old = new Follower(rig, key('a'));
    passTime(rig, watchLimits.feedLife + 60_000);
    rig.put('a', '1');
    new Follower(rig, key('a'));
    expect(old.once(rig).status).toBe(Status.cursorExpired);
  });

  test('a position that the shard has not reached is expired', () => {
    const rig = upgraded();
    const follower = new Follower(rig, key('a'));
    follower.revision++;
    expect(follower.once(rig).status).toBe(Status.cursorExpired);
  });

  test.each([
    ['prefix', prefix, watchLimits.prefixFeeds],
    ['key', key, watchLimits.keyFeeds],
  ])('at the limit of %s feeds, only one that is no longer renewed gives way', (_, filter, limit) => {
    const rig = upgraded();
    const results = rig.batch(
      Array.from({ length: limit }, (_, at) => feedCommand(Op.openFeed, filter(`${at}`))),
      { format: 2 },
    );
    expect(results.filter(({ status }) => status === Status.ok)).toHaveLength(limit);
    const run = (op: Op, name: string): Status => runFeed(rig, op, filter(name)).status;
    rig.now += watchLimits.feedIdle - 1;
    expect([run(Op.openFeed, 'new'), run(Op.openFeed, '0')]).toEqual([Status.tooManyFeeds, Status.ok]);
    rig.now += 1;
    rig.restart();
    expect(run(Op.openFeed, 'new')).toBe(Status.ok);
    expect(['0', '1', '2'].map((name) => run(Op.renewFeed, name))).toEqual([
      Status.ok,
      Status.cursorExpired,
      Status.ok,
    ]);
  });
});

test.each([[[]], [[FilterKind.key]], [[3, 97]]])('the filter %j is refused and changes nothing', (body) => {
  const rig = upgraded();
  rig.put('a', '1');
  const before = rig.dump();
  for (const op of [Op.openFeed, Op.renewFeed]) {
    expect(rig.run({ op, value: Uint8Array.from(body) }, { format: 2 })).toEqual({
      status: Status.refused,
      why: 'an invalid watch filter',
    });
  }
  expect(rig.dump()).toEqual(before);
});

test('a move carries feeds and unread events, and emits none of its own', () => {
  const source = upgraded();
  const target = upgraded(new KvRig({ gid: 8 }));
  const follower = new Follower(source, prefix('a'));
  source.put('a1', '1');
  const move = new Move(source, target);
  move.begin();
  move.copy();
  source.put('a1', '', { op: Op.delete });
  source.put('a2', '2');
  expect(move.finish().answer).toBe(MoveAnswer.active);
  expect([...source.group.polls.changes.keys()]).toEqual([feedName(prefix('a'))]);
  expect(follower.once(source)).toMatchObject({ status: Status.moved, gid: 8, epoch: 2 });
  target.put('a3', '3', { epoch: 2 });
  follower.epoch = 2;
  expect(follower.read(target)).toEqual(['a1=1', '-a1', 'a2=2', 'a3=3']);
});

test.each([1, 2, 3])('restarts change neither the stored state nor the events (seed %i)', (seed) => {
  const rigs = [upgraded(), upgraded()] as const;
  const random = new Prng(seed);
  const filters = [prefix(''), prefix('a'), key('ab'), key('b')];
  const followers = rigs.map((rig) => new Follower(rig, prefix('a')));
  const mirror = new Map<string, string>();
  for (let step = 0; step < 400; step++) {
    const name = ['a', 'ab', 'ac', 'b'][random.below(4)] as string;
    const filter = filters[random.below(filters.length)] as WatchFilter;
    const ms = random.below(1_800_000);
    const actions: ((rig: KvRig) => unknown)[] = [
      (rig) => rig.put(name, `${step}`),
      (rig) => rig.put(name, `${step}`, { flags: Flag.ttl, ttl: ms + 1 }),
      (rig) => rig.put(name, '', { op: Op.delete }),
      (rig) => rig.put(name, 'c', { op: Op.deleteRange }),
      (rig) => runFeed(rig, Op.openFeed, filter),
      (rig) => [passTime(rig, ms), runFeed(rig, Op.renewFeed, prefix('a'))],
    ];
    const action = actions[random.below(actions.length)] as (rig: KvRig) => unknown;
    for (const rig of rigs) action(rig);
    rigs[1].restart();
    const [lines = [], again] = rigs.map((rig, at) => followers[at]?.read(rig, 1));
    expect(again).toEqual(lines);
    for (const [changed = '', value] of lines.map((line) => line.split('='))) {
      if (value === undefined) expect(mirror.delete(changed.slice(1))).toBe(true);
      else mirror.set(changed, value);
    }
    for (const each of ['a', 'ab', 'ac']) {
      const found = rigs[0].get(each);
      expect(mirror.get(each)).toBe(found.status === Status.record ? utf8Decode(found.value) : undefined);
    }
  }
  expect(rigs[1].dump()).toEqual(rigs[0].dump());
});

test('opening a new feed does not read the store, and renewing it keeps the digest right', () => {
  const rig = upgraded();
  runFeed(rig, Op.openFeed, prefix('a'));
  const spies = [vi.spyOn(rig.store, 'get'), vi.spyOn(rig.store, 'scan')];
  expect(runFeed(rig, Op.openFeed, prefix('b')).status).toBe(Status.ok);
  for (const spy of spies) expect(spy).not.toHaveBeenCalled();
  runFeed(rig, Op.openFeed, prefix('b'));
  rig.restart();
  runFeed(rig, Op.openFeed, prefix('b'));
  scrub(rig);
});
