import { assert, Prng } from '@flotilla/base';
import type { GroupRecord, ReplicaPlace } from '@flotilla/wire';
import { describe, expect, test } from 'vitest';
import type { ControllerCommand } from './command.ts';
import { replacedIn, replacementsAhead } from './replacements.ts';
import { ControllerBench, refusedBy, storeRecord } from './testing/bench.ts';

/** Places group 1 and the controller on s1 to s3. Any further stores are empty. */
function founded(stores: number): ControllerBench {
  const bench = new ControllerBench();
  bench.found(4, stores);
  bench.join({ 1: 's1 s2 s3' });
  bench.doneAll();
  return bench;
}

function storesOf(bench: ControllerBench, gid = 1): string {
  const group = bench.groups().find((each) => each.gid === gid);
  return (group?.replicas ?? []).map((place) => place.storeId).join(' ');
}

const replace = (from: string, to: string, gid = 1, damaged?: number): ControllerCommand => ({
  kind: 'replace',
  gid,
  from,
  to,
  damaged,
});

describe('replacing a replica', () => {
  test('allocates a Raft ID immediately, and changes the members once the group reports completion', () => {
    const bench = founded(4);
    const answer = bench.ok(replace('s1', 's4'));
    expect(answer.message).toBe('group 1 replaces s1 by s4; it serves all the time');
    const add = { raftId: 4, storeId: 's4', storeIncarnation: 's4-a' };
    const change = { id: answer.configNumber, add, remove: 1, cancelling: false };
    expect(bench.config.groups[0]).toMatchObject({ change, nextRaftId: 5 });
    expect(storesOf(bench)).toBe('s1 s2 s3');
    bench.endChanges();
    expect(storesOf(bench)).toBe('s2 s3 s4');
    expect(bench.config.groups[0]).toMatchObject({ change: undefined, nextRaftId: 5 });
    expect(bench.config.groups[0]?.founders.map((place) => place.storeId)).toEqual(['s1', 's2', 's3']);
    bench.reload();
    expect(storesOf(bench)).toBe('s2 s3 s4');
  });

  test('works for the controller group', () => {
    const bench = founded(4);
    expect(bench.ok(replace('s2', 's4', 0)).message).toMatch(/^the controller group replaces s2 by s4/);
    bench.endChanges();
    expect([storesOf(bench, 0), storesOf(bench, 1)]).toEqual(['s1 s3 s4', 's1 s2 s3']);
  });

  test('is idempotent while in progress and after completion', () => {
    const bench = founded(4);
    bench.ok(replace('s1', 's4'));
    expect(bench.ok(replace('s1', 's4'))).toMatchObject({ changed: false });
    bench.endChanges();
    expect(bench.ok(replace('s1', 's4'))).toMatchObject({ changed: false });
  });

  test.each([
    ['unknown-group', replace('s1', 's4', 9), /group 9 does not exist/],
    ['unknown-store', replace('s1', 's9'), /store s9 is not known, so group 1 cannot run there/],
    ['bad-replicas', replace('s5', 's4'), /group 1 has no replica on s5: it runs on s1, s2, s3/],
    ['bad-replicas', replace('s1', 's2'), /group 1 has a replica on s2 already/],
    ['store-draining', replace('s1', 's5'), /store s5 is draining, .* flotilla drain s5 --undo/],
  ])('is refused with %s for an invalid request', (code, command, message) => {
    const bench = founded(5);
    bench.ok({ kind: 'drain', store: 's5' });
    const answer = refusedBy(bench, () => bench.run(command));
    expect([answer.code, answer.message]).toEqual([code, expect.stringMatching(message)]);
  });

  test('is limited to one at a time per group', () => {
    const bench = founded(5);
    bench.ok(replace('s1', 's4'));
    const answer = refusedBy(bench, () => bench.run(replace('s2', 's5')));
    expect(answer.code).toBe('change-open');
    expect(answer.message).toContain('group 1 replaces s1 by s4');
    bench.ok(replace('s2', 's5', 0));
  });

  test('on the same store gives a corrupt replica a new Raft ID', () => {
    const bench = founded(3);
    bench.ok(replace('s2', 's2', 1, 2));
    bench.endChanges();
    expect(bench.config.groups[0]?.replicas.map((place) => place.raftId)).toEqual([1, 3, 4]);
    expect(storesOf(bench)).toBe('s1 s3 s2');
  });

  test('on the same store returns the original response to a retry without the corruption report', () => {
    const bench = founded(3);
    const first = bench.ok(replace('s2', 's2', 1, 2), 'the same');
    expect(bench.run(replace('s2', 's2'), 'the same')).toEqual(first);
  });

  test('on the same store is refused unless that replica was reported corrupt', () => {
    const bench = founded(3);
    for (const damaged of [undefined, 1]) {
      const { code, message } = refusedBy(bench, () => bench.run(replace('s2', 's2', 1, damaged)));
      expect([code, message]).toEqual([
        'bad-replicas',
        expect.stringContaining('is not known to be damaged'),
      ]);
    }
  });

  test('on the same store is rescheduled after a cancel, because the corrupt replica is deleted', () => {
    const bench = founded(3);
    bench.ok(replace('s2', 's2', 1, 2));
    bench.ok({ kind: 'cancelReplace', gid: 1 });
    bench.endChanges('membersUnchanged');
    const [group] = bench.config.groups;
    expect(group?.change).toMatchObject({ add: { raftId: 5, storeId: 's2' }, remove: 2 });
    bench.endChanges();
    expect(bench.config.groups[0]?.replicas.map((place) => place.raftId)).toEqual([1, 3, 5]);
  });

  test('can be cancelled, ends as the group reports, and consumes its Raft ID either way', () => {
    for (const kind of ['membersChanged', 'membersUnchanged'] as const) {
      const bench = founded(4);
      bench.ok(replace('s1', 's4'));
      bench.ok({ kind: 'cancelReplace', gid: 1 });
      expect(bench.config.groups[0]?.change?.cancelling).toBe(true);
      expect(bench.ok({ kind: 'cancelReplace', gid: 1 })).toMatchObject({ changed: false });
      expect(refusedBy(bench, () => bench.run(replace('s1', 's4'))).code).toBe('change-open');
      bench.endChanges(kind);
      expect(storesOf(bench)).toBe(kind === 'membersChanged' ? 's2 s3 s4' : 's1 s2 s3');
      expect(bench.config.groups[0]?.nextRaftId).toBe(5);
    }
  });

  test('is cancelled if the new replica fails, and rescheduled if still needed', () => {
    const bench = founded(4);
    bench.ok({ kind: 'drain', store: 's1' });
    bench.endChanges('membersFailed');
    expect(bench.config.groups[0]?.change?.cancelling).toBe(true);
    const before = bench.config.number;
    bench.endChanges('membersFailed');
    expect(bench.config.number).toBe(before);
    bench.endChanges('membersUnchanged');
    expect(bench.config.groups[0]?.change).toMatchObject({ add: { raftId: 5 }, cancelling: false });
  });

  test('ignores reports for other changes', () => {
    const bench = founded(4);
    bench.ok(replace('s1', 's4'));
    const first = bench.config.number;
    const report = { gid: 1, incarnation: 2 } as const;
    for (const wrong of [
      { ...report, id: first - 1 },
      { ...report, incarnation: 1, id: first },
      { ...report, gid: 0, id: first },
    ]) {
      expect(bench.ok({ kind: 'membersChanged', ...wrong })).toMatchObject({ changed: false });
    }
    bench.ok({ kind: 'membersUnchanged', ...report, id: first });
    bench.ok(replace('s1', 's4'));
    expect(bench.ok({ kind: 'membersChanged', ...report, id: first })).toMatchObject({ changed: false });
    expect(storesOf(bench)).toBe('s1 s2 s3');
  });
});

describe('draining a store', () => {
  test('moves its replicas to the stores with the fewest, two at a time per store', () => {
    const bench = founded(4);
    for (const gid of [2, 3, 4]) bench.join({ [gid]: 's1 s2 s3' });
    bench.doneAll();
    const answer = bench.ok({ kind: 'drain', store: 's3' });
    expect(answer.message).toBe(
      'store s3 drains: the controller group goes to s4, group 1 goes to s4, group 2 goes to s4, group 3 goes to s4, ' +
        'group 4 goes to s4',
    );
    const open = (): readonly number[] =>
      bench.groups().flatMap((group) => (group.change === undefined ? [] : [group.gid]));
    expect(open()).toEqual([0, 1]);
    bench.endChanges();
    expect(open()).toEqual([2, 3]);
    bench.endChanges();
    bench.endChanges();
    expect(open()).toEqual([]);
    for (const group of bench.groups()) expect(storesOf(bench, group.gid)).toBe('s1 s2 s4');
    expect(bench.ok({ kind: 'drain', store: 's3' }).message).toContain('it holds nothing any more');
  });

  test('lists the first replacements and counts the rest without simulating them', () => {
    const bench = founded(4);
    bench.join(Object.fromEntries(Array.from({ length: 200 }, (_, at) => [at + 2, 's1 s2 s3'])));
    expect(bench.ok({ kind: 'drain', store: 's1' }).message).toMatch(/, group 15 goes to s4 and 186 more$/);
    expect(replacementsAhead(bench.config)).toHaveLength(32);
  });

  test('lists its groups without targets if they are queued behind a long drain', () => {
    const bench = founded(5);
    bench.join(Object.fromEntries(Array.from({ length: 200 }, (_, at) => [at + 2, 's1 s2 s3'])));
    bench.join({ 300: 's4 s2 s3' });
    bench.ok({ kind: 'drain', store: 's1' });
    expect(bench.ok({ kind: 'drain', store: 's4' }).message).toBe('store s4 drains: group 300 still to go');
  });

  test.each([
    { when: 'before', drainsFirst: false },
    { when: 'after', drainsFirst: true },
  ])('reports a group that lost its quorum $when its replacement was scheduled', ({ drainsFirst }) => {
    const bench = founded(7);
    bench.join({ 2: 's4 s5 s6' });
    if (drainsFirst) bench.ok(replace('s6', 's7', 2));
    for (const id of ['s4', 's5']) bench.ok({ kind: 'registerStore', ...storeRecord(id, 'blank') });
    const lost = '\ngroup 2 has lost its majority and cannot move';
    const keep = `${lost}: keep the data directory of s6`;
    expect(bench.ok({ kind: 'drain', store: 's6' }).message).toBe(`store s6 drains${keep}`);
    expect(bench.ok({ kind: 'drain', store: 's6' }).message).toBe(`store s6 is draining already${keep}`);
    expect(replacementsAhead(bench.config)).toEqual([]);
    // An empty disk has no data to keep.
    expect(bench.ok({ kind: 'drain', store: 's4' }).message).toBe(`store s4 drains${lost}`);
  });

  test('does not wait for a down store if others have less than their share', () => {
    const bench = founded(5);
    bench.join({ 2: 's1 s2 s5', 3: 's1 s2 s5', 4: 's2' });
    bench.ok({ kind: 'drain', store: 's1' });
    const targets = bench.groups().map((group) => group.change?.add.storeId);
    expect(targets).toEqual(['s4', 's4', 's3', 's3', undefined]);
  });

  test('fills a new store up to its share before others get more than theirs', () => {
    const bench = founded(7);
    bench.join({ 2: 's1 s2 s3', 3: 's4 s5 s6', 4: 's4 s5 s6', 5: 's4 s5 s6' });
    expect(bench.ok({ kind: 'drain', store: 's1' }).message).toBe(
      'store s1 drains: the controller group goes to s7, group 1 goes to s7, group 2 goes to s7',
    );
  });

  test('prefers a zone that the group does not use, regardless of replica counts', () => {
    const bench = new ControllerBench();
    bench.found(4, 3);
    for (const [storeId, zone] of Object.entries({ s1: 'a', s2: 'b', s3: 'c', s4: 'a', s5: 'c' })) {
      bench.ok({ kind: 'registerStore', ...storeRecord(storeId), zone, addressVersion: 2 });
    }
    bench.join({ 1: 's1 s2 s3', 2: 's5' });
    bench.ok({ kind: 'drain', store: 's3' });
    expect(bench.config.groups[0]?.change?.add.storeId).toBe('s5');
  });

  test('is refused if too few stores would remain, and names the affected groups', () => {
    const bench = founded(4);
    bench.join({ 2: 's4' });
    bench.ok({ kind: 'drain', store: 's4' });
    const answer = refusedBy(bench, () => bench.run({ kind: 'drain', store: 's1' }));
    expect(answer.code).toBe('too-few-stores');
    expect(answer.message).toMatch(
      /^store s1 cannot drain: the controller group, group 1 need 3 stores, and only 2 would be left \(s2, s3\)\. Start/,
    );
    expect(refusedBy(bench, () => bench.run({ kind: 'drain', store: 's9' })).code).toBe('unknown-store');
  });

  test('blocks new groups on it and survives its restart', () => {
    const bench = founded(4);
    bench.ok({ kind: 'drain', store: 's4' });
    expect(refusedBy(bench, () => bench.join({ 2: 's4' })).code).toBe('store-draining');
    bench.ok({ kind: 'registerStore', ...storeRecord('s4'), addressVersion: 2, address: 'other:1' });
    expect(bench.config.stores[3]).toMatchObject({ draining: true, address: 'other:1' });
  });

  test('can be undone, which keeps only the replicas that have not moved', () => {
    const bench = founded(4);
    bench.ok({ kind: 'drain', store: 's3' });
    const { controller } = bench.config;
    const { gid, incarnation, change } = controller;
    bench.ok({ kind: 'membersChanged', gid, incarnation, id: change?.id ?? 0 });
    expect(refusedBy(bench, () => bench.run({ kind: 'cancelReplace', gid: 1 })).code).toBe('store-draining');
    bench.ok({ kind: 'undrain', store: 's3' });
    expect(bench.config.groups[0]?.change?.cancelling).toBe(true);
    bench.endChanges('membersUnchanged');
    expect([storesOf(bench, 0), storesOf(bench, 1)]).toEqual(['s1 s2 s4', 's1 s2 s3']);
    expect(bench.ok({ kind: 'undrain', store: 's3' })).toMatchObject({ changed: false });
  });
});

describe('forgetting a store', () => {
  test('removes it from the config but not the history, and is idempotent', () => {
    const bench = founded(4);
    bench.ok({ kind: 'drain', store: 's4' });
    const before = bench.config.number;
    expect(bench.ok({ kind: 'forget', store: 's4' })).toMatchObject({ changed: true });
    bench.reload();
    const idsOf = (number: number): string =>
      (bench.group.configAt(number)?.stores ?? []).map((store) => store.storeId).join(' ');
    expect([idsOf(before), idsOf(before + 1)]).toEqual(['s1 s2 s3 s4', 's1 s2 s3']);
    expect(bench.config.cause).toBe('forget store s4');
    const again = bench.ok({ kind: 'forget', store: 's4' });
    expect(again).toMatchObject({
      changed: false,
      message: 'no store s4 is known. Known stores: s1, s2, s3',
    });
  });

  test('is refused, with advice, while it holds or is receiving replicas', () => {
    const bench = founded(4);
    bench.ok(replace('s1', 's4'));
    const refusalOf = (store: string): string => {
      const { code, message } = refusedBy(bench, () => bench.run({ kind: 'forget', store }));
      return `${code}: ${message}`;
    };
    const help = (store: string): string => `Bring all to other stores first: flotilla drain ${store}`;
    expect(refusalOf('s1')).toBe(
      `store-in-use: store s1 cannot be forgotten: the controller group, group 1 are there. ${help('s1')}`,
    );
    expect(refusalOf('s4')).toBe(
      `store-in-use: store s4 cannot be forgotten: group 1 is there. ${help('s4')}`,
    );
    bench.ok({ kind: 'drain', store: 's4' });
    expect(refusalOf('s4')).toContain('group 1 is there');
    bench.endChanges('membersUnchanged');
    bench.ok({ kind: 'forget', store: 's4' });
  });

  test('lets it register again as a new store, with its old disk or an empty one', () => {
    for (const incarnation of ['s4-a', 's4-b']) {
      const bench = founded(4);
      bench.ok({ kind: 'drain', store: 's4' });
      bench.ok({ kind: 'forget', store: 's4' });
      const facts = storeRecord('s4', incarnation);
      expect(bench.ok({ kind: 'registerStore', ...facts })).toMatchObject({ changed: true });
      expect(bench.config.stores[3]).toEqual({ ...facts, draining: false });
      bench.ok(replace('s1', 's4'));
    }
  });
});

test('groups that lost their quorum do not block the repair of other groups', () => {
  const bench = founded(3);
  bench.join({ 2: 's2', 3: 's2', 4: 's1 s2 s3' });
  bench.ok({ kind: 'registerStore', ...storeRecord('s2', 's2-b') });
  for (let round = 0; round < 4; round++) {
    // Groups 2 and 3 lost their only replica, so they cannot report.
    for (const gid of [0, 1, 4]) {
      const { incarnation, change } = bench.groups().find((each) => each.gid === gid) as GroupRecord;
      if (change !== undefined) bench.ok({ kind: 'membersChanged', gid, incarnation, id: change.id });
    }
  }
  const incarnationOn = (gid: number): string | undefined =>
    bench
      .groups()
      .find((each) => each.gid === gid)
      ?.replicas.find((place) => place.storeId === 's2')?.storeIncarnation;
  expect([0, 1, 4].map(incarnationOn)).toEqual(['s2-b', 's2-b', 's2-b']);
});

test('a replacement whose target drains or loses its disk is cancelled, and rescheduled if needed', () => {
  const bench = founded(5);
  bench.ok(replace('s1', 's4'));
  bench.ok({ kind: 'registerStore', ...storeRecord('s4', 's4-b') });
  expect(bench.config.groups[0]?.change?.cancelling).toBe(true);
  bench.endChanges('membersUnchanged');
  expect(bench.config.groups[0]?.change).toBeUndefined();
  bench.ok({ kind: 'drain', store: 's1' });
  const first = bench.config.groups[0]?.change;
  bench.ok({ kind: 'drain', store: first?.add.storeId ?? '' });
  expect(bench.config.groups[0]?.change?.cancelling).toBe(true);
  bench.endChanges('membersUnchanged');
  const second = bench.config.groups[0]?.change;
  expect(second?.add.storeId).not.toBe(first?.add.storeId);
  expect(second?.add.raftId).toBe((first?.add.raftId ?? 0) + 1);
});

/** Returns whether every group keeps a quorum if this store loses its disk, however its open change ends. */
function maySpare(bench: ControllerBench, storeId: string): boolean {
  const incarnations = new Map(bench.config.stores.map((store) => [store.storeId, store.incarnation]));
  const isSound = (place: ReplicaPlace): boolean =>
    place.storeId !== storeId && incarnations.get(place.storeId) === place.storeIncarnation;
  const ends = bench.groups().flatMap((group) => [group, replacedIn(group)]);
  return ends.every(({ replicas }) => replicas.filter(isSound).length * 2 > replicas.length);
}

/** Returns a random store or membership command, which may be invalid. */
function randomWish(random: Prng, bench: ControllerBench): ControllerCommand {
  const store = `s${1 + random.below(7)}`;
  const { gid, incarnation, change } = bench.groups()[random.below(bench.groups().length)] as GroupRecord;
  const wish = random.below(8);
  switch (wish === 2 && !maySpare(bench, store) ? 7 : wish) {
    case 0:
      return { kind: 'drain', store };
    case 1:
      return { kind: 'undrain', store };
    case 2:
      return { kind: 'registerStore', ...storeRecord(store, `${store}-${bench.config.number}`) };
    case 3: {
      // Avoid same-store replacements: they delete the old replica first and could cost the group its quorum.
      const to = `s${1 + random.below(7)}`;
      return {
        kind: 'replace',
        gid,
        from: store,
        to: to === store ? `s${(Number(store.slice(1)) % 7) + 1}` : to,
        damaged: undefined,
      };
    }
    case 4:
      return { kind: 'cancelReplace', gid };
    case 5:
      return { kind: 'forget', store };
    default: {
      const kind = random.chance(0.7) ? 'membersChanged' : 'membersUnchanged';
      return { kind, gid, incarnation, id: random.chance(0.9) ? (change?.id ?? 1) : 1 };
    }
  }
}

test('random commands never reuse a Raft ID or shrink a group, and all replicas end on usable stores', () => {
  for (let seed = 0; seed < 40; seed++) {
    const random = new Prng(seed);
    const bench = founded(7);
    bench.join({ 2: 's5 s6 s7', 3: 's2' });
    const given = new Map<string, string>();
    const check = (): void => {
      for (const { gid, replicas, founders, change, nextRaftId } of bench.groups()) {
        const says = (): string => `seed ${seed}: group ${gid} in ${JSON.stringify(bench.config)}`;
        assert(replicas.length === founders.length, says);
        const places = change === undefined ? replicas : [...replicas, change.add];
        for (const { raftId, storeId, storeIncarnation } of places) {
          // The replica is marked as lost.
          if (storeIncarnation === '') continue;
          const place = `${storeId} ${storeIncarnation}`;
          const name = `${gid} ${raftId}`;
          assert(raftId < nextRaftId && (given.get(name) ?? place) === place, says);
          given.set(name, place);
        }
        assert(new Set(replicas.map((each) => each.storeId)).size === replicas.length, says);
      }
    };
    for (let step = 0; step < 120; step++) {
      bench.run(randomWish(random, bench));
      check();
    }
    for (let round = 0; bench.groups().some((group) => group.change !== undefined); round++) {
      assert(round < 30, () => `seed ${seed}: changes end`);
      for (const { gid, incarnation, change } of bench.groups()) {
        const kind = change?.cancelling === true ? 'membersUnchanged' : 'membersChanged';
        if (change !== undefined) bench.ok({ kind, gid, incarnation, id: change.id });
        check();
      }
    }
    expect(replacementsAhead(bench.config)).toEqual([]);
    const stores = new Map(bench.config.stores.map((store) => [store.storeId, store]));
    for (const { replicas } of bench.groups()) {
      for (const { storeId, storeIncarnation } of replicas) {
        expect(stores.get(storeId)).toMatchObject({ incarnation: storeIncarnation, draining: false });
      }
    }
  }
});
