import { EMPTY_BYTES, must, Prng, Xxh64 } from '@flotilla/base';
import {
  BackupStep,
  type Command,
  defaultWatchPolicy,
  encodeFeedStamp,
  encodeFilter,
  FilterKind,
  limits,
  Op,
  type SplitEntry,
  shardOf,
  watchLimits,
} from '@flotilla/wire';
import { keyRule } from '@flotilla/wire/internal/extent';
import { describe, expect, test } from 'vitest';
import { backupEntry, splitEntry, timeEntry, upgradeEntry, watchPolicyEntry } from '../entries.ts';
import { ShardMismatchError } from '../integrity/shard-check.ts';
import { KeySpace, Kind, keyUnder, kindPrefixEnd } from '../records/keys.ts';
import { SystemItemType } from '../system/system-format.ts';
import { Move } from '../testing/move.ts';
import { bytes, KvRig } from '../testing/rig.ts';
import { scrub } from '../testing/scrub.ts';

const hasher = new Xxh64();
/** The halves of a split get their events alternately. */
const KEYS = [...'ambncodpeqfrgshtiujvkwlx'];
const VALUE = 'x'.repeat(100);
const WEIGHT = watchLimits.eventOverheadBytes + 1 + VALUE.length;
const TOTAL = KEYS.length * WEIGHT;

const sizeOf = (rig: KvRig): number => rig.group.polls.usage.historyBytes;
const depthOf = (rig: KvRig): number => rig.group.shard(0)?.depth ?? 0;

/** The keys and stored bytes of the events in the serving copy of a shard. */
function storedEvents(rig: KvRig, shard: number): (readonly [Uint8Array, Uint8Array])[] {
  const head = new KeySpace(rig.prefix).head(shard, rig.group.shard(shard)?.generation ?? 0, Kind.system);
  const events: (readonly [Uint8Array, Uint8Array])[] = [];
  rig.store.scan(keyUnder(head, Uint8Array.of(SystemItemType.event)), kindPrefixEnd(head), (key, stored) => {
    if (key[head.length] === SystemItemType.event) events.push([new Uint8Array(key), new Uint8Array(stored)]);
    return true;
  });
  return events;
}

const countOf = (rig: KvRig): number => storedEvents(rig, 0).length + storedEvents(rig, 1).length;

function limit(rig: KvRig, policy: Partial<typeof defaultWatchPolicy>): void {
  rig.apply(watchPolicyEntry({ ...defaultWatchPolicy, ...policy }));
}

function passTime(rig: KvRig, ms: number): void {
  rig.now += ms;
  rig.apply(rig.group.timeEntry(rig.now) ?? timeEntry([], rig.now));
}

describe.each(['hash', 'range'] as const)('in the %s layout', (layout) => {
  function group(format: number, shards = [0], gid = 7): KvRig {
    const rig = KvRig.serving(shards, { shardCount: 1, layout, gid });
    rig.apply(upgradeEntry(format));
    return rig;
  }

  function watch(rig: KvRig, owner: number, previous = false): void {
    const value = encodeFilter({ kind: FilterKind.prefix, key: EMPTY_BYTES, previous });
    rig.run({ op: Op.openFeed, key: encodeFeedStamp({ owner, victim: 0 }), value }, { format: 3 });
  }

  /** Each of the users has one event for each key. User 0 must be the last, or the others would share its feed. */
  function watched(format: number, owners = [0]): KvRig {
    const rig = group(format);
    for (const owner of owners) watch(rig, owner);
    for (const key of KEYS) rig.put(key, VALUE);
    return rig;
  }

  /** Continues the split of shard 0 at a depth. */
  function step(rig: KvRig, bytesMax: number = limits.splitStepBytes, depth = 0): void {
    const entry: SplitEntry = { id: 5 + 50 * depth, shard: 0, depth, bytesMax };
    const division = { rule: keyRule(bytes(depth === 0 ? 'm' : 'g')), upper: depth + 1 };
    rig.apply(splitEntry(layout === 'range' ? { ...entry, division } : entry));
  }

  /** Writes to the shard that has the key, before or after the first split. */
  function write(rig: KvRig, key: string, part: Partial<Command> = {}): void {
    const isSplit = depthOf(rig) === 1;
    const half = layout === 'range' ? Number(key >= 'm') : shardOf(bytes(key), 2, hasher);
    const shard = isSplit ? half : 0;
    const { depth = 0, epoch } = must(rig.group.shard(shard), 'the shard of a key');
    rig.run({ key: bytes(key), value: bytes(VALUE), shard, depth, epoch, ...part }, { format: 5 });
  }

  test('the halves together count what their parent did, and lose nothing at the limit', () => {
    const rig = watched(6, [2 ** 32 - 1, 1, 0]);
    limit(rig, { retentionBytes: 3 * TOTAL });
    step(rig);
    passTime(rig, 1);
    expect([depthOf(rig), sizeOf(rig), countOf(rig)]).toEqual([1, 3 * TOTAL, 3 * KEYS.length]);
    rig.restart();
    scrub(rig);
    expect(sizeOf(rig)).toBe(3 * TOTAL);
  });

  test('previous values count in the half of their key', () => {
    const rig = watched(6, []);
    watch(rig, 1, true);
    for (const key of KEYS) write(rig, key, { op: Op.delete, value: EMPTY_BYTES });
    step(rig);
    expect([depthOf(rig), sizeOf(rig)]).toEqual([1, TOTAL]);
  });

  test('a half takes its own size along in a move', () => {
    const [source, target] = [watched(6), group(6, [], 8)];
    step(source);
    const lower = storedEvents(source, 0).length * WEIGHT;
    new Move(source, target, { epoch: 2 }).run();
    expect([sizeOf(source), sizeOf(target)]).toEqual([TOTAL - lower, lower]);
  });

  test.each([1, 2, 3, 4])(
    'the size stays exact under writes and removals, with or without restarts (seed %i)',
    (seed) => {
      const random = new Prng(seed);
      const [steady, restarted] = [watched(6, [1, 0]), watched(6, [1, 0])];
      const both = (act: (rig: KvRig) => void): void => [steady, restarted].forEach(act);
      both((rig) => limit(rig, { retentionBytes: 8_192, retentionMs: 8_000 }));
      // The mark delays the switch, so that events also come and go behind the cursor.
      both((rig) => rig.apply(backupEntry({ step: BackupStep.mark, attempt: 1 })));
      for (let round = 0; round < 120; round++) {
        const key = KEYS[random.below(KEYS.length)] as string;
        // The long pause empties the histories.
        const ms = round === 50 + 5 * seed ? 10_000 : random.below(500);
        both((rig) => {
          if (round === 90) rig.apply(backupEntry({ step: BackupStep.unmark, attempt: 1, shard: undefined }));
          passTime(rig, ms);
          write(rig, key);
          step(rig, 1_000);
        });
        restarted.restart();
        expect([depthOf(steady), sizeOf(steady)]).toEqual([Number(round >= 90), countOf(steady) * WEIGHT]);
      }
      scrub(restarted);
      steady.group.durable(steady.index);
      expect(restarted.dump()).toEqual(steady.dump());
    },
  );

  test('format 5 copies events unchanged, and a later split counts them again', () => {
    const rig = watched(5);
    const contents = (...shards: number[]): Set<Uint8Array> =>
      new Set(shards.flatMap((shard) => storedEvents(rig, shard)).map(([, stored]) => stored));
    const before = contents(0);
    step(rig);
    expect(contents(0, 1)).toEqual(before);
    const lower = storedEvents(rig, 0).length * WEIGHT;
    expect(sizeOf(rig)).toBeGreaterThan(1.5 * TOTAL);

    rig.apply(upgradeEntry(6));
    const target = group(6, [], 8);
    new Move(rig, target, { epoch: 2 }).run();
    expect(sizeOf(target)).toBeGreaterThan(lower);
    step(target, limits.splitStepBytes, 1);
    expect([depthOf(target), sizeOf(target)]).toEqual([2, lower]);
  });

  test('after an upgrade at any step, only the events that were already copied count too much', () => {
    const sizes: number[] = [];
    for (let steps = 0; ; steps++) {
      const rig = watched(5);
      for (let at = 0; at < steps; at++) step(rig, 900);
      if (depthOf(rig) === 1) break;
      rig.apply(upgradeEntry(6));
      rig.restart();
      step(rig);
      scrub(rig);
      sizes.push(sizeOf(rig));
      passTime(rig, defaultWatchPolicy.retentionMs / 2);
      for (const key of KEYS) write(rig, key);
      passTime(rig, 0.75 * defaultWatchPolicy.retentionMs);
      expect([depthOf(rig), sizeOf(rig)]).toEqual([1, TOTAL]);
    }
    expect(sizes).toEqual(sizes.toSorted((left, right) => left - right));
    expect(sizes[0]).toBe(TOTAL);
    expect(sizes.at(-1)).toBeGreaterThan(TOTAL);
  });

  test('events that were copied before an upgrade can be removed before the switch', () => {
    const rig = watched(5);
    limit(rig, { retentionMs: 8_000 });
    rig.apply(backupEntry({ step: BackupStep.mark, attempt: 1 }));
    step(rig);
    rig.apply(upgradeEntry(6));
    passTime(rig, 5_000);
    for (const key of KEYS) write(rig, key);
    passTime(rig, 5_000);
    rig.apply(backupEntry({ step: BackupStep.unmark, attempt: 1, shard: undefined }));
    step(rig);
    expect([depthOf(rig), sizeOf(rig)]).toEqual([1, TOTAL]);
  });

  test('a corrupt event stops the replica instead of getting a valid hash', () => {
    const rig = watched(6);
    const [key, stored] = must(storedEvents(rig, 0)[3], 'an event');
    rig.store.put(key, stored.fill(0, -20, -10));
    expect(() => step(rig)).toThrow(ShardMismatchError);
  });
});
