import { CorruptionError, EntryKind } from '@flotilla/base';
import type { StateStore } from '@flotilla/ports';
import { describe, expect, test, vi } from 'vitest';
import { Bench, type BenchStore } from './bench.ts';
import { expectMembers, isChanging, SHARDS, sendAdmin, serving, storesOf, write } from './membership.ts';

describe('a replica is replaced', () => {
  test('by one on another store that has all writes, and the old one is removed', () => {
    const bench = serving();
    write(bench, 'a');
    const answer = sendAdmin(bench, 'replace', { plan: false, gid: 1, from: 's2', to: 's4' });
    expect(answer).toMatchObject({ ok: true, result: { replicas: [{ gid: 1, from: 's2', to: 's4' }] } });
    expectMembers(bench, 's1 s3 s4');
    write(bench, 'b');
    bench.store('s1').crash();
    write(bench, 'c');
  });

  test('from a snapshot when the log has been compacted', () => {
    const bench = serving(4, { logKeepBytes: 1 });
    for (let at = 0; at < 40; at++) write(bench, `key${at}`);
    sendAdmin(bench, 'replace', { plan: false, gid: 1, from: 's3', to: 's4' });
    expectMembers(bench, 's1 s2 s4');
    expect(bench.store('s4').events.some((event) => event.startsWith('snapshot-installed'))).toBe(true);
  });

  test('by one on a store that stays ready while the learner catches up', () => {
    const bench = serving();
    const store = bench.store('s4');
    bench.until(() => store.node.readiness().ready);
    const reasons = new Set<string>();
    sendAdmin(bench, 'replace', { plan: false, gid: 1, from: 's3', to: 's4' });
    bench.until(() => {
      for (const reason of store.node.readiness().reasons) reasons.add(reason);
      return store.node.host.replica(1)?.confState.learners.includes(4) === true;
    });
    expect([...reasons]).toEqual([]);
  });

  test('by a distant one that stays hundreds of entries behind during writes', () => {
    const bench = serving();
    const leader = bench.leader(1);
    const from = leader.id === 's3' ? 's2' : 's3';
    const client = bench.client(leader);
    bench.delayMs = (...ends) => (ends.includes('s4') ? 20 : 0.3);
    const writeOn = (): void => {
      for (let at = 0; at < 10; at++) client.put(['a'], SHARDS);
      bench.time.set(1, writeOn);
    };
    writeOn();
    sendAdmin(bench, 'replace', { plan: false, gid: 1, from, to: 's4' });
    bench.until(() => leader.node.host.replica(1)?.confState.voters.includes(4) === true, 2_000);
  });

  test('after a leadership transfer if it is the leader', () => {
    const bench = serving();
    const leader = bench.leader(1);
    sendAdmin(bench, 'replace', { plan: false, gid: 1, from: leader.id, to: 's4' });
    const rest = ['s1', 's2', 's3', 's4'].filter((id) => id !== leader.id);
    expectMembers(bench, rest.join(' '));
    expect(leader.events.filter((event) => event.startsWith('members-change')).length).toBe(1);
  });

  test('while shards move in and out of the group, and both operations complete', () => {
    const bench = serving(5);
    for (let at = 0; at < 20; at++) write(bench, `key${at}`);
    sendAdmin(bench, 'join', { plan: false, groups: [{ gid: 2, stores: ['s3', 's4', 's5'] }] });
    sendAdmin(bench, 'replace', { plan: false, gid: 1, from: 's1', to: 's4' });
    sendAdmin(bench, 'replace', { plan: false, gid: 2, from: 's3', to: 's1' });
    const { config } = bench.store('s1').node;
    expect(config.shards.some((shard) => shard.intent !== undefined)).toBe(true);
    expectMembers(bench, 's2 s3 s4', 1);
    expectMembers(bench, 's4 s5 s1', 2);
    const owned = (gid: number): number =>
      bench.store('s1').node.config.shards.filter(({ owner, intent }) => owner === gid && !intent).length;
    bench.until(() => owned(1) === 8 && owned(2) === 8);
  });

  test('in the controller group, whose leader then reports to itself', () => {
    const bench = serving();
    sendAdmin(bench, 'replace', { plan: false, gid: 0, from: 's1', to: 's4' });
    expectMembers(bench, 's2 s3 s4', 0);
    sendAdmin(bench, 'replace', { plan: false, gid: 1, from: 's1', to: 's4' });
    expectMembers(bench, 's2 s3 s4', 1);
  });
});

/** Calls back when a leader applies the group's nth membership change, counting from 1. */
function atChange(bench: Bench, number: number, gid: number, act: (store: BenchStore) => void): void {
  let seen = 0;
  bench.onApplied = (store, replica, entry) => {
    if (replica.group.gid !== gid || entry.kind === EntryKind.normal || !replica.isLeader) return;
    seen++;
    // Deferred so that the callback runs after the current turn.
    if (seen === number) bench.time.soon(() => act(store));
  };
}

// A replacement has four changes: add the learner, enter joint consensus, leave it, and record completion.
describe.each([1, 2, 3, 4])('the leader crashes as it applies change %i of a replacement', (number) => {
  for (const gid of [1, 0]) {
    test(`and restarts: group ${gid} completes the replacement`, () => {
      const bench = serving();
      const first = bench.leader(gid);
      const from = first.id === 's1' ? 's2' : 's1';
      const to = bench.stores.map((store) => store.id).filter((id) => id !== from);
      atChange(bench, number, gid, (store) => {
        store.crash();
        bench.time.set(3_000, () => store.start());
      });
      sendAdmin(bench, 'replace', { plan: false, gid, from, to: 's4' });
      bench.until(() => !first.isRunning);
      expectMembers(bench, to.join(' '), gid);
    });
  }

  test('and stays down: the other replicas complete the replacement', () => {
    const bench = serving();
    const leader = bench.leader(1);
    write(bench, 'a');
    const from = leader.id === 's1' ? 's2' : 's1';
    atChange(bench, number, 1, (store) => store.crash());
    sendAdmin(bench, 'replace', { plan: false, gid: 1, from, to: 's4' });
    bench.until(() => !leader.isRunning);
    const to = bench.stores.map((store) => store.id).filter((id) => id !== from);
    expectMembers(bench, to.join(' '));
    write(bench, 'b');
  });

  test('while it is the replica being replaced', () => {
    const bench = serving();
    const leader = bench.leader(1);
    atChange(bench, number, 1, (store) => {
      store.crash();
      bench.time.set(3_000, () => store.start());
    });
    sendAdmin(bench, 'replace', { plan: false, gid: 1, from: leader.id, to: 's4' });
    const to = bench.stores.map((store) => store.id).filter((id) => id !== leader.id);
    expectMembers(bench, to.join(' '));
    write(bench, 'a');
  });

  test('and the replacement is cancelled: it either completes or rolls back', () => {
    const bench = serving();
    const leader = bench.leader(1);
    const from = leader.id === 's1' ? 's2' : 's1';
    atChange(bench, number, 1, (store) => {
      store.crash();
      bench.time.set(3_000, () => store.start());
    });
    sendAdmin(bench, 'replace', { plan: false, gid: 1, from, to: 's4' });
    bench.until(() => !leader.isRunning);
    sendAdmin(bench, 'cancelReplace', { gid: 1 });
    bench.until(() => bench.stores.every((store) => store.isRunning && !isChanging(store)));
    const gone = storesOf(leader).includes('s4') ? from : 's4';
    if (number > 1) expect(gone).toBe(from);
    const all = bench.stores.map((store) => store.id);
    expectMembers(bench, all.filter((id) => id !== gone).join(' '));
    write(bench, 'a');
  });
});

describe('a replacement is refused with an explanation', () => {
  const refusal = (bench: Bench, from: string, to: string): string => {
    const client = bench.client(bench.stores.find((each) => each.isRunning));
    const reply = client.admin('replace', { requestId: `${from} ${to}`, plan: false, gid: 1, from, to });
    bench.until(() => reply.value !== undefined);
    return reply.value?.ok === false ? `${reply.value.code}: ${reply.value.message}` : 'taken';
  };

  test('if the target store is down', () => {
    const bench = serving();
    bench.store('s4').crash();
    bench.run(1_000);
    expect(refusal(bench, 's1', 's4')).toMatch(
      /^store-down: store s4 does not answer, so it cannot receive a replica/,
    );
  });

  test('for a healthy replica while another is down; the one that is down can be replaced', () => {
    const bench = serving();
    bench.store('s3').crash();
    bench.run(2_000);
    expect(refusal(bench, 's2', 's4')).toMatch(
      /^quorum-endangered: group 1 has no healthy replica on s3 now, .* flotilla replace 1 --from s3 --to s4$/,
    );
    expect(refusal(bench, 's3', 's4')).toBe('taken');
    expectMembers(bench, 's1 s2 s4');
  });

  test('for a healthy replica if the target is the same store', () => {
    expect(refusal(serving(), 's2', 's2')).toMatch(/^replica-sound: the replica of group 1 on s2 is healthy/);
  });
});

describe('a cancelled replacement', () => {
  test('only consumes a Raft ID if the learner had not caught up', () => {
    const bench = serving();
    sendAdmin(bench, 'replace', { plan: false, gid: 1, from: 's2', to: 's4' });
    bench.store('s4').crash();
    bench.run(2_000);
    expect(bench.leader(1).node.host.replica(1)?.confState.learners).toEqual([4]);
    sendAdmin(bench, 'cancelReplace', { gid: 1 });
    expectMembers(bench, 's1 s2 s3');
    bench.store('s4').start();
    sendAdmin(bench, 'replace', { plan: false, gid: 1, from: 's2', to: 's4' });
    expectMembers(bench, 's1 s3 s4');
    expect(bench.store('s4').node.host.replica(1)?.raftId).toBe(5);
  });
});

describe('a store', () => {
  test('that restarts with an empty disk has its replicas replaced', () => {
    const bench = serving(3);
    write(bench, 'a');
    const lost = bench.store('s2');
    lost.wipe();
    write(bench, 'b');
    lost.start();
    bench.until(() => storesOf(lost) === 's1 s3 s2');
    expectMembers(bench, 's1 s3 s2', 0);
    expectMembers(bench, 's1 s3 s2', 1);
    expect(lost.node.host.replica(1)?.raftId).toBe(4);
    bench.store('s1').crash();
    write(bench, 'c');
  });

  test('that restarts with an empty disk is not ready until its new replicas are voters', () => {
    const bench = serving(3);
    const lost = bench.store('s2');
    lost.wipe();
    lost.start();
    bench.until(() => lost.node.readiness().ready);
    for (const gid of [0, 1]) expect(lost.node.host.replica(gid)?.confState.voters).toContain(4);
  });

  test('that drains gives up its leaderships promptly and its replicas eventually', () => {
    const bench = serving(5);
    const store = bench.leader(1);
    const answer = sendAdmin(bench, 'drain', { plan: true, store: store.id });
    expect(answer).toMatchObject({ result: { replicas: [{ gid: 0 }, { gid: 1 }] } });
    bench.run(500);
    expect(store.node.config.stores.some((each) => each.draining)).toBe(false);
    sendAdmin(bench, 'drain', { plan: false, store: store.id });
    bench.until(() => [...store.node.host.replicas()].every((replica) => !replica.isLeader), 1_000);
    const advice = (): string => JSON.stringify(sendAdmin(bench, 'status', { after: '' }));
    expect(advice()).toMatch(
      /store s\d is draining","evidence":"remaining replicas: group 1 and the controller group/,
    );
    bench.until(() => [...store.node.host.replicas()].length === 0);
    expect(advice()).toMatch(
      /store s\d is drained",.*"stop it permanently, then","command":"flotilla forget s\d"/,
    );
    write(bench, 'a');
    store.crash();
    write(bench, 'b');
    bench.run(1_000);
    expect(advice()).toMatch(/"health":"healthy",.*store s\d is drained and down",.*"flotilla forget s\d"/);
    store.start();
    sendAdmin(bench, 'undrain', { store: store.id });
  });

  test('that drains warns about a target that is down; draining that target excludes it', () => {
    const bench = serving(5);
    bench.store('s4').crash();
    bench.run(1_000);
    const warning = /\nstore s4 does not answer, .* flotilla drain s4$/;
    for (const plan of [true, false]) {
      const answer = sendAdmin(bench, 'drain', { plan, store: 's1' });
      expect(answer).toMatchObject({ result: { message: expect.stringMatching(warning) } });
    }
    const last = sendAdmin(bench, 'drain', { plan: false, store: 's4' });
    expect(last).toMatchObject({ result: { message: expect.not.stringContaining('does not answer') } });
    expectMembers(bench, 's2 s3 s5', 0);
    expectMembers(bench, 's2 s3 s5', 1);
  });

  test('that drains gives up a group whose replicas are all on draining stores', () => {
    const bench = serving(6);
    sendAdmin(bench, 'join', { plan: false, groups: [{ gid: 2, stores: ['s3'] }] });
    for (const store of ['s1', 's2', 's3']) sendAdmin(bench, 'drain', { plan: false, store });
    bench.until(() =>
      ['s1', 's2', 's3'].every((id) => [...bench.store(id).node.host.replicas()].length === 0),
    );
    write(bench, 'a');
    expect(storesOf(bench.store('s1'), 2)).toMatch(/^s[456]$/);
    bench.leader(2);
  });

  test('that drains does not transfer leadership to the replica being removed', () => {
    const bench = serving(5);
    const [leader, drained, away] = [bench.leader(1), ...bench.stores].filter(
      (store, at, all) => all.indexOf(store) === at && ['s1', 's2', 's3'].includes(store.id),
    ) as [BenchStore, BenchStore, BenchStore];
    sendAdmin(bench, 'replace', { plan: false, gid: 1, from: leader.id, to: 's4' });
    bench.store('s4').crash();
    sendAdmin(bench, 'drain', { plan: false, store: drained.id });
    away.crash();
    bench.run(2_000);
    bench.store('s4').start();
    bench.until(() => !storesOf(bench.store('s4')).includes(leader.id));
    write(bench, 'a');
  });

  test('that missed the whole change learns that its replica was removed and deletes it', () => {
    const bench = serving();
    const away = bench.store('s3');
    away.crash();
    sendAdmin(bench, 'replace', { plan: false, gid: 1, from: 's3', to: 's4' });
    expectMembers(bench, 's1 s2 s4');
    away.start();
    bench.until(() => away.node.host.replica(1) === undefined);
  });

  test('whose learner is corrupt discards it and gets another', () => {
    const bench = serving();
    const store = bench.store('s4');
    sendAdmin(bench, 'drain', { plan: false, store: 's3' });
    bench.until(() => store.node.host.replica(1) !== undefined);
    const replica = store.node.host.replica(1);
    if (replica === undefined) throw new Error('a replica is there');
    store.node.host.attempt(replica, () => {
      throw new CorruptionError('a checksum does not fit');
    });
    expectMembers(bench, 's1 s2 s4');
    expect(store.node.host.replica(1)?.raftId).toBe(5);
  });

  test('whose replica is corrupt gets another with a new Raft ID', () => {
    const bench = serving(3);
    write(bench, 'a');
    const store = bench.stores.find((each) => each !== bench.leader(1)) as BenchStore;
    const replica = store.node.host.replica(1);
    if (replica === undefined) throw new Error('a replica is there');
    store.node.host.attempt(replica, () => {
      throw new CorruptionError('a checksum does not fit');
    });
    expect(replica.broken).toBeDefined();
    sendAdmin(bench, 'replace', { plan: false, gid: 1, from: store.id, to: store.id });
    bench.until(() => store.node.host.replica(1)?.raftId === 4);
    const rest = ['s1', 's2', 's3'].filter((id) => id !== store.id);
    expectMembers(bench, [...rest, store.id].join(' '));
    write(bench, 'b');
  });
});

describe('a drained and permanently stopped store', () => {
  const idsIn = ({ node }: BenchStore): string => node.config.stores.map((store) => store.storeId).join(' ');
  const isEmpty = ({ node }: BenchStore): boolean => [...node.host.replicas()].length === 0;

  /** Drains, stops and forgets the stores. */
  const remove = (bench: Bench, ...stores: readonly BenchStore[]): void => {
    for (const { id } of stores) sendAdmin(bench, 'drain', { plan: false, store: id });
    bench.until(() => stores.every(isEmpty), 60_000);
    for (const store of stores) store.crash();
    bench.run(1_000);
    for (const { id } of stores) sendAdmin(bench, 'forget', { store: id });
  };

  test('is forgotten by all others, even if it was a bootstrap store', () => {
    const bench = serving();
    const gone = bench.store('s3');
    remove(bench, gone);
    const rest = bench.stores.filter((store) => store !== gone);
    bench.until(() => rest.every((store) => idsIn(store) === 's1 s2 s4'));
    bench.run(2_000);
    for (const { id, links } of rest) {
      expect(links.peers().map((peer) => peer.storeId)).toEqual(
        ['s1', 's2', 's4'].filter((each) => each !== id),
      );
    }
    expect(sendAdmin(bench, 'status', { after: '' })).toMatchObject({
      result: { health: 'healthy', problems: [] },
    });
  });

  test('cannot be forgotten while running, because it would rejoin immediately', () => {
    const bench = serving();
    const reply = bench.client().admin('forget', { requestId: 'f', store: 's4' });
    bench.until(() => reply.value !== undefined);
    expect(reply.value).toMatchObject({ ok: false, code: 'store-connected' });
    expect(idsIn(bench.store('s1'))).toBe('s1 s2 s3 s4');
  });

  test.each(['its old disk', 'a blank disk'])('rejoins normally when it restarts with %s', (disk) => {
    const bench = serving();
    const store = bench.store('s3');
    remove(bench, store);
    if (disk === 'a blank disk') store.wipe();
    store.start();
    bench.until(() => bench.stores.every((each) => idsIn(each) === 's1 s2 s3 s4'));
    sendAdmin(bench, 'replace', { plan: false, gid: 1, from: 's4', to: 's3' });
    expectMembers(bench, 's1 s2 s3');
    write(bench, 'a');
  });

  test('finds the cluster through its seeds when all its known peers are gone', () => {
    const bench = new Bench({ count: 7 });
    const [s1, s2, s3, s4, ...others] = bench.stores as [BenchStore, BenchStore, BenchStore, BenchStore];
    const bootstrapStores = [s1, s2, s3];
    for (const store of bootstrapStores) store.bootstrap = bootstrapStores.map(({ id }) => id);
    for (const store of [...bootstrapStores, s4]) store.start();
    bench.until(() => idsIn(s4) === 's1 s2 s3 s4');
    remove(bench, s4);
    for (const store of others as BenchStore[]) store.start();
    bench.until(() => idsIn(s1) === 's1 s2 s3 s5 s6 s7');
    remove(bench, ...bootstrapStores);
    s4.start();
    bench.until(() => idsIn(s4) === 's4 s5 s6 s7');
  });
});

test('state is committed promptly after adding a member, whose snapshot needs that checkpoint', () => {
  const bench = serving();
  bench.run(500);
  const commit = vi.spyOn(bench.leader(1).state as StateStore, 'commit');
  const urgencies = (): unknown[] => commit.mock.calls.splice(0).map(([, urgency]) => urgency);
  write(bench, 'before');
  bench.run(100);
  expect(urgencies()).toEqual(['relaxed']);
  const from = bench.stores.slice(0, 3).find((store) => store !== bench.leader(1))?.id;
  sendAdmin(bench, 'replace', { gid: 1, from, to: 's4', plan: false });
  bench.run(1_000);
  expect(urgencies()).toContain('timely');
});
