import { assert, Prng } from '@flotilla/base';
import type { GroupRecord, ReplicaPlace } from '@flotilla/wire';
import { describe, expect, test } from 'vitest';
import type { ControllerCommand } from '../commands/command.ts';
import { ControllerHarness, refusedBy, storeRecord } from '../testing/harness.ts';
import { completeReplacement, replacementsAhead } from './replacements.ts';

/** Places group 1 and the controller on s1 to s3. Any further stores are empty. */
function bootstrapped(stores: number): ControllerHarness {
  const harness = new ControllerHarness();
  harness.bootstrap(4, stores);
  harness.join({ 1: 's1 s2 s3' });
  harness.doneAll();
  return harness;
}

function storesOf(harness: ControllerHarness, gid = 1): string {
  const group = harness.groups().find((each) => each.gid === gid);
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
    const harness = bootstrapped(4);
    const response = harness.ok(replace('s1', 's4'));
    expect(response.message).toBe('group 1 replaces s1 by s4; it serves all the time');
    const add = { raftId: 4, storeId: 's4', storeIncarnation: 's4-a' };
    const change = { id: response.configNumber, add, remove: 1, cancelling: false };
    expect(harness.config.groups[0]).toMatchObject({ change, nextRaftId: 5 });
    expect(storesOf(harness)).toBe('s1 s2 s3');
    harness.endChanges();
    expect(storesOf(harness)).toBe('s2 s3 s4');
    expect(harness.config.groups[0]).toMatchObject({ change: undefined, nextRaftId: 5 });
    expect(harness.config.groups[0]?.founders.map((place) => place.storeId)).toEqual(['s1', 's2', 's3']);
    harness.reload();
    expect(storesOf(harness)).toBe('s2 s3 s4');
  });

  test('works for the controller group', () => {
    const harness = bootstrapped(4);
    expect(harness.ok(replace('s2', 's4', 0)).message).toMatch(/^the controller group replaces s2 by s4/);
    harness.endChanges();
    expect([storesOf(harness, 0), storesOf(harness, 1)]).toEqual(['s1 s3 s4', 's1 s2 s3']);
  });

  test('is idempotent while in progress and after completion', () => {
    const harness = bootstrapped(4);
    harness.ok(replace('s1', 's4'));
    expect(harness.ok(replace('s1', 's4'))).toMatchObject({ changed: false });
    harness.endChanges();
    expect(harness.ok(replace('s1', 's4'))).toMatchObject({ changed: false });
  });

  test.each([
    ['unknown-group', replace('s1', 's4', 9), /group 9 does not exist/],
    ['unknown-store', replace('s1', 's9'), /store s9 is not known, so group 1 cannot run there/],
    ['bad-replicas', replace('s5', 's4'), /group 1 has no replica on s5: it runs on s1, s2, s3/],
    ['bad-replicas', replace('s1', 's2'), /group 1 has a replica on s2 already/],
    ['store-draining', replace('s1', 's5'), /store s5 is draining, .* flotilla drain s5 --undo/],
  ])('is refused with %s for an invalid request', (code, command, message) => {
    const harness = bootstrapped(5);
    harness.ok({ kind: 'drain', store: 's5' });
    const response = refusedBy(harness, () => harness.run(command));
    expect([response.code, response.message]).toEqual([code, expect.stringMatching(message)]);
  });

  test('is limited to one at a time per group', () => {
    const harness = bootstrapped(5);
    harness.ok(replace('s1', 's4'));
    const response = refusedBy(harness, () => harness.run(replace('s2', 's5')));
    expect(response.code).toBe('change-open');
    expect(response.message).toContain('group 1 replaces s1 by s4');
    harness.ok(replace('s2', 's5', 0));
  });

  test('on the same store gives a corrupt replica a new Raft ID', () => {
    const harness = bootstrapped(3);
    harness.ok(replace('s2', 's2', 1, 2));
    harness.endChanges();
    expect(harness.config.groups[0]?.replicas.map((place) => place.raftId)).toEqual([1, 3, 4]);
    expect(storesOf(harness)).toBe('s1 s3 s2');
  });

  test('on the same store returns the original response to a retry without the corruption report', () => {
    const harness = bootstrapped(3);
    const first = harness.ok(replace('s2', 's2', 1, 2), 'the same');
    expect(harness.run(replace('s2', 's2'), 'the same')).toEqual(first);
  });

  test('on the same store is refused unless that replica was reported corrupt', () => {
    const harness = bootstrapped(3);
    for (const damaged of [undefined, 1]) {
      const { code, message } = refusedBy(harness, () => harness.run(replace('s2', 's2', 1, damaged)));
      expect([code, message]).toEqual([
        'bad-replicas',
        expect.stringContaining('is not known to be damaged'),
      ]);
    }
  });

  test('on the same store is rescheduled after a cancel, because the corrupt replica is deleted', () => {
    const harness = bootstrapped(3);
    harness.ok(replace('s2', 's2', 1, 2));
    harness.ok({ kind: 'cancelReplace', gid: 1 });
    harness.endChanges('membersUnchanged');
    const [group] = harness.config.groups;
    expect(group?.change).toMatchObject({ add: { raftId: 5, storeId: 's2' }, remove: 2 });
    harness.endChanges();
    expect(harness.config.groups[0]?.replicas.map((place) => place.raftId)).toEqual([1, 3, 5]);
  });

  test('can be cancelled, ends as the group reports, and consumes its Raft ID either way', () => {
    for (const kind of ['membersChanged', 'membersUnchanged'] as const) {
      const harness = bootstrapped(4);
      harness.ok(replace('s1', 's4'));
      harness.ok({ kind: 'cancelReplace', gid: 1 });
      expect(harness.config.groups[0]?.change?.cancelling).toBe(true);
      expect(harness.ok({ kind: 'cancelReplace', gid: 1 })).toMatchObject({ changed: false });
      expect(refusedBy(harness, () => harness.run(replace('s1', 's4'))).code).toBe('change-open');
      harness.endChanges(kind);
      expect(storesOf(harness)).toBe(kind === 'membersChanged' ? 's2 s3 s4' : 's1 s2 s3');
      expect(harness.config.groups[0]?.nextRaftId).toBe(5);
    }
  });

  test('is cancelled if the new replica fails, and rescheduled if still needed', () => {
    const harness = bootstrapped(4);
    harness.ok({ kind: 'drain', store: 's1' });
    harness.endChanges('membersFailed');
    expect(harness.config.groups[0]?.change?.cancelling).toBe(true);
    const before = harness.config.number;
    harness.endChanges('membersFailed');
    expect(harness.config.number).toBe(before);
    harness.endChanges('membersUnchanged');
    expect(harness.config.groups[0]?.change).toMatchObject({ add: { raftId: 5 }, cancelling: false });
  });

  test('ignores reports for other changes', () => {
    const harness = bootstrapped(4);
    harness.ok(replace('s1', 's4'));
    const first = harness.config.number;
    const report = { gid: 1, incarnation: 2 } as const;
    for (const wrong of [
      { ...report, id: first - 1 },
      { ...report, incarnation: 1, id: first },
      { ...report, gid: 0, id: first },
    ]) {
      expect(harness.ok({ kind: 'membersChanged', ...wrong })).toMatchObject({ changed: false });
    }
    harness.ok({ kind: 'membersUnchanged', ...report, id: first });
    harness.ok(replace('s1', 's4'));
    expect(harness.ok({ kind: 'membersChanged', ...report, id: first })).toMatchObject({ changed: false });
    expect(storesOf(harness)).toBe('s1 s2 s3');
  });
});

describe('draining a store', () => {
  test('moves its replicas to the stores with the fewest, two at a time per store', () => {
    const harness = bootstrapped(4);
    for (const gid of [2, 3, 4]) harness.join({ [gid]: 's1 s2 s3' });
    harness.doneAll();
    const response = harness.ok({ kind: 'drain', store: 's3' });
    expect(response.message).toBe(
      'store s3 drains: the controller group goes to s4, group 1 goes to s4, group 2 goes to s4, group 3 goes to s4, ' +
        'group 4 goes to s4',
    );
    const open = (): readonly number[] =>
      harness.groups().flatMap((group) => (group.change === undefined ? [] : [group.gid]));
    expect(open()).toEqual([0, 1]);
    harness.endChanges();
    expect(open()).toEqual([2, 3]);
    harness.endChanges();
    harness.endChanges();
    expect(open()).toEqual([]);
    for (const group of harness.groups()) expect(storesOf(harness, group.gid)).toBe('s1 s2 s4');
    expect(harness.ok({ kind: 'drain', store: 's3' }).message).toContain('it holds nothing any more');
  });

  test('lists the first replacements and counts the rest without simulating them', () => {
    const harness = bootstrapped(4);
    harness.join(Object.fromEntries(Array.from({ length: 200 }, (_, at) => [at + 2, 's1 s2 s3'])));
    expect(harness.ok({ kind: 'drain', store: 's1' }).message).toMatch(/, group 15 goes to s4 and 186 more$/);
    expect(replacementsAhead(harness.config)).toHaveLength(32);
  });

  test('lists its groups without targets if they are queued behind a long drain', () => {
    const harness = bootstrapped(5);
    harness.join(Object.fromEntries(Array.from({ length: 200 }, (_, at) => [at + 2, 's1 s2 s3'])));
    harness.join({ 300: 's4 s2 s3' });
    harness.ok({ kind: 'drain', store: 's1' });
    expect(harness.ok({ kind: 'drain', store: 's4' }).message).toBe('store s4 drains: group 300 still to go');
  });

  test.each([
    { when: 'before', drainsFirst: false },
    { when: 'after', drainsFirst: true },
  ])('reports a group that lost its quorum $when its replacement was scheduled', ({ drainsFirst }) => {
    const harness = bootstrapped(7);
    harness.join({ 2: 's4 s5 s6' });
    if (drainsFirst) harness.ok(replace('s6', 's7', 2));
    for (const id of ['s4', 's5']) harness.ok({ kind: 'registerStore', ...storeRecord(id, 'blank') });
    const lost = '\ngroup 2 has lost its majority and cannot move';
    const keep = `${lost}: keep the data directory of s6`;
    expect(harness.ok({ kind: 'drain', store: 's6' }).message).toBe(`store s6 drains${keep}`);
    expect(harness.ok({ kind: 'drain', store: 's6' }).message).toBe(`store s6 is draining already${keep}`);
    expect(replacementsAhead(harness.config)).toEqual([]);
    // An empty disk has no data to keep.
    expect(harness.ok({ kind: 'drain', store: 's4' }).message).toBe(`store s4 drains${lost}`);
  });

  test('does not wait for a down store if others have less than their share', () => {
    const harness = bootstrapped(5);
    harness.join({ 2: 's1 s2 s5', 3: 's1 s2 s5', 4: 's2' });
    harness.ok({ kind: 'drain', store: 's1' });
    const targets = harness.groups().map((group) => group.change?.add.storeId);
    expect(targets).toEqual(['s4', 's4', 's3', 's3', undefined]);
  });

  test('fills a new store up to its share before others get more than theirs', () => {
    const harness = bootstrapped(7);
    harness.join({ 2: 's1 s2 s3', 3: 's4 s5 s6', 4: 's4 s5 s6', 5: 's4 s5 s6' });
    expect(harness.ok({ kind: 'drain', store: 's1' }).message).toBe(
      'store s1 drains: the controller group goes to s7, group 1 goes to s7, group 2 goes to s7',
    );
  });

  test('prefers a zone that the group does not use, regardless of replica counts', () => {
    const harness = new ControllerHarness();
    harness.bootstrap(4, 3);
    for (const [storeId, zone] of Object.entries({ s1: 'a', s2: 'b', s3: 'c', s4: 'a', s5: 'c' })) {
      harness.ok({ kind: 'registerStore', ...storeRecord(storeId), zone, addressVersion: 2 });
    }
    harness.join({ 1: 's1 s2 s3', 2: 's5' });
    harness.ok({ kind: 'drain', store: 's3' });
    expect(harness.config.groups[0]?.change?.add.storeId).toBe('s5');
  });

  test('is refused if too few stores would remain, and names the affected groups', () => {
    const harness = bootstrapped(4);
    harness.join({ 2: 's4' });
    harness.ok({ kind: 'drain', store: 's4' });
    const response = refusedBy(harness, () => harness.run({ kind: 'drain', store: 's1' }));
    expect(response.code).toBe('too-few-stores');
    expect(response.message).toMatch(
      /^store s1 cannot drain: the controller group, group 1 need 3 stores, and only 2 would be left \(s2, s3\)\. Start/,
    );
    expect(refusedBy(harness, () => harness.run({ kind: 'drain', store: 's9' })).code).toBe('unknown-store');
  });

  test('blocks new groups on it and survives its restart', () => {
    const harness = bootstrapped(4);
    harness.ok({ kind: 'drain', store: 's4' });
    expect(refusedBy(harness, () => harness.join({ 2: 's4' })).code).toBe('store-draining');
    harness.ok({ kind: 'registerStore', ...storeRecord('s4'), addressVersion: 2, address: 'other:1' });
    expect(harness.config.stores[3]).toMatchObject({ draining: true, address: 'other:1' });
  });

  test('can be undone, which keeps only the replicas that have not moved', () => {
    const harness = bootstrapped(4);
    harness.ok({ kind: 'drain', store: 's3' });
    const { controller } = harness.config;
    const { gid, incarnation, change } = controller;
    harness.ok({ kind: 'membersChanged', gid, incarnation, id: change?.id ?? 0 });
    expect(refusedBy(harness, () => harness.run({ kind: 'cancelReplace', gid: 1 })).code).toBe(
      'store-draining',
    );
    harness.ok({ kind: 'undrain', store: 's3' });
    expect(harness.config.groups[0]?.change?.cancelling).toBe(true);
    harness.endChanges('membersUnchanged');
    expect([storesOf(harness, 0), storesOf(harness, 1)]).toEqual(['s1 s2 s4', 's1 s2 s3']);
    expect(harness.ok({ kind: 'undrain', store: 's3' })).toMatchObject({ changed: false });
  });
});

describe('forgetting a store', () => {
  test('removes it from the config but not the history, and is idempotent', () => {
    const harness = bootstrapped(4);
    harness.ok({ kind: 'drain', store: 's4' });
    const before = harness.config.number;
    expect(harness.ok({ kind: 'forget', store: 's4' })).toMatchObject({ changed: true });
    harness.reload();
    const idsOf = (number: number): string =>
      (harness.group.configAt(number)?.stores ?? []).map((store) => store.storeId).join(' ');
    expect([idsOf(before), idsOf(before + 1)]).toEqual(['s1 s2 s3 s4', 's1 s2 s3']);
    expect(harness.config.cause).toBe('forget store s4');
    const again = harness.ok({ kind: 'forget', store: 's4' });
    expect(again).toMatchObject({
      changed: false,
      message: 'no store s4 is known. Known stores: s1, s2, s3',
    });
  });

  test('is refused, with advice, while it holds or is receiving replicas', () => {
    const harness = bootstrapped(4);
    harness.ok(replace('s1', 's4'));
    const refusalOf = (store: string): string => {
      const { code, message } = refusedBy(harness, () => harness.run({ kind: 'forget', store }));
      return `${code}: ${message}`;
    };
    const help = (store: string): string => `Bring all to other stores first: flotilla drain ${store}`;
    expect(refusalOf('s1')).toBe(
      `store-in-use: store s1 cannot be forgotten: the controller group, group 1 are there. ${help('s1')}`,
    );
    expect(refusalOf('s4')).toBe(
      `store-in-use: store s4 cannot be forgotten: group 1 is there. ${help('s4')}`,
    );
    harness.ok({ kind: 'drain', store: 's4' });
    expect(refusalOf('s4')).toContain('group 1 is there');
    harness.endChanges('membersUnchanged');
    harness.ok({ kind: 'forget', store: 's4' });
  });

  test('lets it register again as a new store, with its old disk or an empty one', () => {
    for (const incarnation of ['s4-a', 's4-b']) {
      const harness = bootstrapped(4);
      harness.ok({ kind: 'drain', store: 's4' });
      harness.ok({ kind: 'forget', store: 's4' });
      const facts = storeRecord('s4', incarnation);
      expect(harness.ok({ kind: 'registerStore', ...facts })).toMatchObject({ changed: true });
      expect(harness.config.stores[3]).toEqual({ ...facts, draining: false });
      harness.ok(replace('s1', 's4'));
    }
  });
});

test('groups that lost their quorum do not block the repair of other groups', () => {
  const harness = bootstrapped(3);
  harness.join({ 2: 's2', 3: 's2', 4: 's1 s2 s3' });
  harness.ok({ kind: 'registerStore', ...storeRecord('s2', 's2-b') });
  for (let round = 0; round < 4; round++) {
    // Groups 2 and 3 lost their only replica, so they cannot report.
    for (const gid of [0, 1, 4]) {
      const { incarnation, change } = harness.groups().find((each) => each.gid === gid) as GroupRecord;
      if (change !== undefined) harness.ok({ kind: 'membersChanged', gid, incarnation, id: change.id });
    }
  }
  const incarnationOn = (gid: number): string | undefined =>
    harness
      .groups()
      .find((each) => each.gid === gid)
      ?.replicas.find((place) => place.storeId === 's2')?.storeIncarnation;
  expect([0, 1, 4].map(incarnationOn)).toEqual(['s2-b', 's2-b', 's2-b']);
});

test('a replacement whose target drains or loses its disk is cancelled, and rescheduled if needed', () => {
  const harness = bootstrapped(5);
  harness.ok(replace('s1', 's4'));
  harness.ok({ kind: 'registerStore', ...storeRecord('s4', 's4-b') });
  expect(harness.config.groups[0]?.change?.cancelling).toBe(true);
  harness.endChanges('membersUnchanged');
  expect(harness.config.groups[0]?.change).toBeUndefined();
  harness.ok({ kind: 'drain', store: 's1' });
  const first = harness.config.groups[0]?.change;
  harness.ok({ kind: 'drain', store: first?.add.storeId ?? '' });
  expect(harness.config.groups[0]?.change?.cancelling).toBe(true);
  harness.endChanges('membersUnchanged');
  const second = harness.config.groups[0]?.change;
  expect(second?.add.storeId).not.toBe(first?.add.storeId);
  expect(second?.add.raftId).toBe((first?.add.raftId ?? 0) + 1);
});

/** Returns whether every group keeps a quorum if this store loses its disk, however its open change ends. */
function canLoseDisk(harness: ControllerHarness, storeId: string): boolean {
  const incarnations = new Map(harness.config.stores.map((store) => [store.storeId, store.incarnation]));
  const isIntact = (place: ReplicaPlace): boolean =>
    place.storeId !== storeId && incarnations.get(place.storeId) === place.storeIncarnation;
  const ends = harness.groups().flatMap((group) => [group, completeReplacement(group)]);
  return ends.every(({ replicas }) => replicas.filter(isIntact).length * 2 > replicas.length);
}

/** Returns a random store or membership command, which may be invalid. */
function randomCommand(random: Prng, harness: ControllerHarness): ControllerCommand {
  const store = `s${1 + random.below(7)}`;
  const { gid, incarnation, change } = harness.groups()[random.below(harness.groups().length)] as GroupRecord;
  const choice = random.below(8);
  switch (choice === 2 && !canLoseDisk(harness, store) ? 7 : choice) {
    case 0:
      return { kind: 'drain', store };
    case 1:
      return { kind: 'undrain', store };
    case 2:
      return { kind: 'registerStore', ...storeRecord(store, `${store}-${harness.config.number}`) };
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
    const harness = bootstrapped(7);
    harness.join({ 2: 's5 s6 s7', 3: 's2' });
    const given = new Map<string, string>();
    const check = (): void => {
      for (const { gid, replicas, founders, change, nextRaftId } of harness.groups()) {
        const context = (): string => `seed ${seed}: group ${gid} in ${JSON.stringify(harness.config)}`;
        assert(replicas.length === founders.length, context);
        const places = change === undefined ? replicas : [...replicas, change.add];
        for (const { raftId, storeId, storeIncarnation } of places) {
          // The replica is marked as lost.
          if (storeIncarnation === '') continue;
          const place = `${storeId} ${storeIncarnation}`;
          const name = `${gid} ${raftId}`;
          assert(raftId < nextRaftId && (given.get(name) ?? place) === place, context);
          given.set(name, place);
        }
        assert(new Set(replicas.map((each) => each.storeId)).size === replicas.length, context);
      }
    };
    for (let step = 0; step < 120; step++) {
      harness.run(randomCommand(random, harness));
      check();
    }
    for (let round = 0; harness.groups().some((group) => group.change !== undefined); round++) {
      assert(round < 30, () => `seed ${seed}: changes end`);
      for (const { gid, incarnation, change } of harness.groups()) {
        const kind = change?.cancelling === true ? 'membersUnchanged' : 'membersChanged';
        if (change !== undefined) harness.ok({ kind, gid, incarnation, id: change.id });
        check();
      }
    }
    expect(replacementsAhead(harness.config)).toEqual([]);
    const stores = new Map(harness.config.stores.map((store) => [store.storeId, store]));
    for (const { replicas } of harness.groups()) {
      for (const { storeId, storeIncarnation } of replicas) {
        expect(stores.get(storeId)).toMatchObject({ incarnation: storeIncarnation, draining: false });
      }
    }
  }
});
