import { CorruptionError, EntryKind } from '@flotilla/base';
import type { StateStore } from '@flotilla/ports';
import { FrameKind } from '@flotilla/wire';
import { describe, expect, test, vi } from 'vitest';
import { ClusterFixture } from '../../support/store/cluster.ts';
import {
  expectMembers,
  isChanging,
  SHARDS,
  sendAdmin,
  serving,
  storesOf,
  write,
} from '../../support/store/membership.ts';
import type { StoreFixture } from '../../support/store/store.ts';

describe('a replica is replaced', () => {
  test('by one on another store that has all writes, and the old one is removed', () => {
    const cluster = serving();
    write(cluster, 'a');
    const answer = sendAdmin(cluster, 'replace', { plan: false, gid: 1, from: 's2', to: 's4' });
    expect(answer).toMatchObject({ ok: true, result: { replicas: [{ gid: 1, from: 's2', to: 's4' }] } });
    expectMembers(cluster, 's1 s3 s4');
    write(cluster, 'b');
    cluster.store('s1').crash();
    write(cluster, 'c');
  });

  test('from a snapshot when the log has been compacted', () => {
    const cluster = serving(4, { tuning: { logKeepBytes: 1 } });
    for (let at = 0; at < 40; at++) write(cluster, `key${at}`);
    sendAdmin(cluster, 'replace', { plan: false, gid: 1, from: 's3', to: 's4' });
    expectMembers(cluster, 's1 s2 s4');
    expect(cluster.store('s4').events.some((event) => event.startsWith('snapshot-installed'))).toBe(true);
  });

  test('with the progress of its snapshot in the status', () => {
    const cluster = serving(4, { tuning: { logKeepBytes: 1 } });
    for (let at = 0; at < 40; at++) write(cluster, `key${at}`);
    const { id, links } = cluster.leader(1);
    const send = links.send.bind(links);
    let hasSent = false;
    vi.spyOn(links, 'send').mockImplementation((to, lane, kind, body, urgency) => {
      hasSent ||= kind === FrameKind.snapshotChunk;
      return kind === FrameKind.snapshotChunk || send(to, lane, kind, body, urgency);
    });
    sendAdmin(cluster, 'replace', { plan: false, gid: 1, from: id === 's3' ? 's2' : 's3', to: 's4' });
    cluster.until(() => hasSent);
    const { incoming } = cluster.admin('status', { after: '' }).groups.find(({ gid }) => gid === 1) ?? {};
    expect(incoming).toMatchObject({ storeId: 's4', match: 0 });
    expect(incoming?.snapshot?.totalBytes).toBeGreaterThan(40 * 40);
    expect(incoming?.snapshot?.bytes).toBeGreaterThan(40 * 40);
  });

  test('by one on a store that stays ready while the learner catches up', () => {
    const cluster = serving();
    const store = cluster.store('s4');
    cluster.until(() => store.node.readiness().ready);
    const reasons = new Set<string>();
    sendAdmin(cluster, 'replace', { plan: false, gid: 1, from: 's3', to: 's4' });
    cluster.until(() => {
      for (const reason of store.node.readiness().reasons) reasons.add(reason);
      return store.node.host.replica(1)?.confState.learners.includes(4) === true;
    });
    expect([...reasons]).toEqual([]);
  });

  test('by a distant one that stays hundreds of entries behind during writes', () => {
    const cluster = serving();
    const leader = cluster.leader(1);
    const from = leader.id === 's3' ? 's2' : 's3';
    const client = cluster.client(leader);
    cluster.delayMs = (...ends) => (ends.includes('s4') ? 20 : 0.3);
    const writeOn = (): void => {
      for (let at = 0; at < 10; at++) client.put(['a'], SHARDS);
      cluster.time.set(1, writeOn);
    };
    writeOn();
    sendAdmin(cluster, 'replace', { plan: false, gid: 1, from, to: 's4' });
    cluster.until(() => leader.node.host.replica(1)?.confState.voters.includes(4) === true, 2_000);
  });

  test('after a leadership transfer if it is the leader', () => {
    const cluster = serving();
    const leader = cluster.leader(1);
    sendAdmin(cluster, 'replace', { plan: false, gid: 1, from: leader.id, to: 's4' });
    const rest = ['s1', 's2', 's3', 's4'].filter((id) => id !== leader.id);
    expectMembers(cluster, rest.join(' '));
    expect(leader.events.filter((event) => event.startsWith('members-change')).length).toBe(1);
  });

  test('while shards move in and out of the group, and both operations complete', () => {
    const cluster = serving(5);
    for (let at = 0; at < 20; at++) write(cluster, `key${at}`);
    sendAdmin(cluster, 'join', { plan: false, groups: [{ gid: 2, stores: ['s3', 's4', 's5'] }] });
    sendAdmin(cluster, 'replace', { plan: false, gid: 1, from: 's1', to: 's4' });
    sendAdmin(cluster, 'replace', { plan: false, gid: 2, from: 's3', to: 's1' });
    const { config } = cluster.store('s1').node;
    expect(config.shards.some((shard) => shard.intent !== undefined)).toBe(true);
    expectMembers(cluster, 's2 s3 s4', 1);
    expectMembers(cluster, 's4 s5 s1', 2);
    const owned = (gid: number): number =>
      cluster.store('s1').node.config.shards.filter(({ owner, intent }) => owner === gid && !intent).length;
    cluster.until(() => owned(1) === 8 && owned(2) === 8);
  });

  test('in the controller group, whose leader then reports to itself', () => {
    const cluster = serving();
    sendAdmin(cluster, 'replace', { plan: false, gid: 0, from: 's1', to: 's4' });
    expectMembers(cluster, 's2 s3 s4', 0);
    sendAdmin(cluster, 'replace', { plan: false, gid: 1, from: 's1', to: 's4' });
    expectMembers(cluster, 's2 s3 s4', 1);
  });
});

/** Calls back when a leader applies the group's nth membership change, counting from 1. */
function atChange(
  cluster: ClusterFixture,
  number: number,
  gid: number,
  act: (store: StoreFixture) => void,
): void {
  let seen = 0;
  cluster.onApplied = (store, replica, entry) => {
    if (replica.group.gid !== gid || entry.kind === EntryKind.normal || !replica.isLeader) return;
    seen++;
    // Deferred so that the callback runs after the current turn.
    if (seen === number) cluster.time.soon(() => act(store));
  };
}

// A replacement has four changes: add the learner, enter joint consensus, leave it, and record completion.
describe.each([1, 2, 3, 4])('the leader crashes as it applies change %i of a replacement', (number) => {
  for (const gid of [1, 0]) {
    test(`and restarts: group ${gid} completes the replacement`, () => {
      const cluster = serving();
      const first = cluster.leader(gid);
      const from = first.id === 's1' ? 's2' : 's1';
      const to = cluster.stores.map((store) => store.id).filter((id) => id !== from);
      atChange(cluster, number, gid, (store) => {
        store.crash();
        cluster.time.set(3_000, () => store.start());
      });
      sendAdmin(cluster, 'replace', { plan: false, gid, from, to: 's4' });
      cluster.until(() => !first.isRunning);
      expectMembers(cluster, to.join(' '), gid);
    });
  }

  test('and stays down: the other replicas complete the replacement', () => {
    const cluster = serving();
    const leader = cluster.leader(1);
    write(cluster, 'a');
    const from = leader.id === 's1' ? 's2' : 's1';
    atChange(cluster, number, 1, (store) => store.crash());
    sendAdmin(cluster, 'replace', { plan: false, gid: 1, from, to: 's4' });
    cluster.until(() => !leader.isRunning);
    const to = cluster.stores.map((store) => store.id).filter((id) => id !== from);
    expectMembers(cluster, to.join(' '));
    write(cluster, 'b');
  });

  test('while it is the replica being replaced', () => {
    const cluster = serving();
    const leader = cluster.leader(1);
    atChange(cluster, number, 1, (store) => {
      store.crash();
      cluster.time.set(3_000, () => store.start());
    });
    sendAdmin(cluster, 'replace', { plan: false, gid: 1, from: leader.id, to: 's4' });
    const to = cluster.stores.map((store) => store.id).filter((id) => id !== leader.id);
    expectMembers(cluster, to.join(' '));
    write(cluster, 'a');
  });

  test('and the replacement is cancelled: it either completes or rolls back', () => {
    const cluster = serving();
    const leader = cluster.leader(1);
    const from = leader.id === 's1' ? 's2' : 's1';
    atChange(cluster, number, 1, (store) => {
      store.crash();
      cluster.time.set(3_000, () => store.start());
    });
    sendAdmin(cluster, 'replace', { plan: false, gid: 1, from, to: 's4' });
    cluster.until(() => !leader.isRunning);
    sendAdmin(cluster, 'cancelReplace', { gid: 1 });
    cluster.until(() => cluster.stores.every((store) => store.isRunning && !isChanging(store)));
    const gone = storesOf(leader).includes('s4') ? from : 's4';
    if (number > 1) expect(gone).toBe(from);
    const all = cluster.stores.map((store) => store.id);
    expectMembers(cluster, all.filter((id) => id !== gone).join(' '));
    write(cluster, 'a');
  });
});

describe('a replacement is refused with an explanation', () => {
  const refusal = (cluster: ClusterFixture, from: string, to: string): string => {
    const client = cluster.client(cluster.stores.find((each) => each.isRunning));
    const reply = client.admin('replace', { requestId: `${from} ${to}`, plan: false, gid: 1, from, to });
    cluster.until(() => reply.value !== undefined);
    return reply.value?.ok === false ? `${reply.value.code}: ${reply.value.message}` : 'taken';
  };

  test('if the target store is down', () => {
    const cluster = serving();
    cluster.store('s4').crash();
    cluster.run(1_000);
    expect(refusal(cluster, 's1', 's4')).toMatch(
      /^store-down: store s4 does not answer, so it cannot receive a replica/,
    );
  });

  test('for a healthy replica while another is down; the one that is down can be replaced', () => {
    const cluster = serving();
    cluster.store('s3').crash();
    cluster.run(2_000);
    expect(refusal(cluster, 's2', 's4')).toMatch(
      /^quorum-endangered: group 1 has no healthy replica on s3 now, .* flotilla replace 1 --from s3 --to s4$/,
    );
    expect(refusal(cluster, 's3', 's4')).toBe('taken');
    expectMembers(cluster, 's1 s2 s4');
  });

  test('for a healthy replica if the target is the same store', () => {
    expect(refusal(serving(), 's2', 's2')).toMatch(/^replica-sound: the replica of group 1 on s2 is healthy/);
  });
});

describe('a cancelled replacement', () => {
  test('only consumes a Raft ID if the learner had not caught up', () => {
    const cluster = serving();
    sendAdmin(cluster, 'replace', { plan: false, gid: 1, from: 's2', to: 's4' });
    cluster.store('s4').crash();
    cluster.run(2_000);
    expect(cluster.leader(1).node.host.replica(1)?.confState.learners).toEqual([4]);
    sendAdmin(cluster, 'cancelReplace', { gid: 1 });
    expectMembers(cluster, 's1 s2 s3');
    cluster.store('s4').start();
    sendAdmin(cluster, 'replace', { plan: false, gid: 1, from: 's2', to: 's4' });
    expectMembers(cluster, 's1 s3 s4');
    expect(cluster.store('s4').node.host.replica(1)?.raftId).toBe(5);
  });
});

describe('a store', () => {
  test('that restarts with an empty disk has its replicas replaced', () => {
    const cluster = serving(3);
    write(cluster, 'a');
    const lost = cluster.store('s2');
    lost.wipe();
    write(cluster, 'b');
    lost.start();
    cluster.until(() => storesOf(lost) === 's1 s3 s2');
    expectMembers(cluster, 's1 s3 s2', 0);
    expectMembers(cluster, 's1 s3 s2', 1);
    expect(lost.node.host.replica(1)?.raftId).toBe(4);
    cluster.store('s1').crash();
    write(cluster, 'c');
  });

  test('that restarts with an empty disk is not ready until its new replicas are voters', () => {
    const cluster = serving(3);
    const lost = cluster.store('s2');
    lost.wipe();
    lost.start();
    cluster.until(() => lost.node.readiness().ready);
    for (const gid of [0, 1]) expect(lost.node.host.replica(gid)?.confState.voters).toContain(4);
  });

  test('that drains gives up its leaderships promptly and its replicas eventually', () => {
    const cluster = serving(5);
    const store = cluster.leader(1);
    const answer = sendAdmin(cluster, 'drain', { plan: true, store: store.id });
    expect(answer).toMatchObject({ result: { replicas: [{ gid: 0 }, { gid: 1 }] } });
    cluster.run(500);
    expect(store.node.config.stores.some((each) => each.draining)).toBe(false);
    sendAdmin(cluster, 'drain', { plan: false, store: store.id });
    cluster.until(() => [...store.node.host.replicas()].every((replica) => !replica.isLeader), 1_000);
    const advice = (): string => JSON.stringify(sendAdmin(cluster, 'status', { after: '' }));
    expect(advice()).toMatch(
      /store s\d is draining","evidence":"remaining replicas: group 1 and the controller group/,
    );
    cluster.until(() => [...store.node.host.replicas()].length === 0);
    expect(advice()).toMatch(
      /store s\d is drained",.*"stop it permanently, then","command":"flotilla forget s\d"/,
    );
    write(cluster, 'a');
    store.crash();
    write(cluster, 'b');
    cluster.run(1_000);
    expect(advice()).toMatch(/"health":"healthy",.*store s\d is drained and down",.*"flotilla forget s\d"/);
    store.start();
    sendAdmin(cluster, 'undrain', { store: store.id });
  });

  test('that drains avoids a store that is down', () => {
    const cluster = serving(5);
    cluster.store('s4').crash();
    cluster.run(1_000);
    expect(cluster.admin('planDrain', { stores: ['s1'] }).replicas).toMatchObject([
      { to: 's5' },
      { to: 's5' },
    ]);
    sendAdmin(cluster, 'drain', { plan: false, store: 's1' });
    for (const gid of [0, 1]) expectMembers(cluster, 's2 s3 s5', gid);
  });

  test('that drains warns about a target that is down; draining that target excludes it', () => {
    const cluster = serving(5);
    for (const spare of ['s4', 's5']) cluster.store(spare).crash();
    cluster.run(1_000);
    const warning = /\nstore s4 does not answer, .* flotilla drain s4$/;
    for (const plan of [true, false]) {
      const answer = sendAdmin(cluster, 'drain', { plan, store: 's1' });
      expect(answer).toMatchObject({ result: { message: expect.stringMatching(warning) } });
    }
    cluster.store('s5').start();
    const last = sendAdmin(cluster, 'drain', { plan: false, store: 's4' });
    expect(last).toMatchObject({ result: { message: expect.not.stringContaining('does not answer') } });
    expectMembers(cluster, 's2 s3 s5', 0);
    expectMembers(cluster, 's2 s3 s5', 1);
  });

  test('that drains gives up a group whose replicas are all on draining stores', () => {
    const cluster = serving(6);
    sendAdmin(cluster, 'join', { plan: false, groups: [{ gid: 2, stores: ['s3'] }] });
    for (const store of ['s1', 's2', 's3']) sendAdmin(cluster, 'drain', { plan: false, store });
    cluster.until(() =>
      ['s1', 's2', 's3'].every((id) => [...cluster.store(id).node.host.replicas()].length === 0),
    );
    write(cluster, 'a');
    expect(storesOf(cluster.store('s1'), 2)).toMatch(/^s[456]$/);
    cluster.leader(2);
  });

  test('that drains does not transfer leadership to the replica being removed', () => {
    const cluster = serving(5);
    const [leader, drained, away] = [cluster.leader(1), ...cluster.stores].filter(
      (store, at, all) => all.indexOf(store) === at && ['s1', 's2', 's3'].includes(store.id),
    ) as [StoreFixture, StoreFixture, StoreFixture];
    sendAdmin(cluster, 'replace', { plan: false, gid: 1, from: leader.id, to: 's4' });
    cluster.store('s4').crash();
    sendAdmin(cluster, 'drain', { plan: false, store: drained.id });
    away.crash();
    cluster.run(2_000);
    cluster.store('s4').start();
    cluster.until(() => !storesOf(cluster.store('s4')).includes(leader.id));
    write(cluster, 'a');
  });

  test('that missed the whole change learns that its replica was removed and deletes it', () => {
    const cluster = serving();
    const away = cluster.store('s3');
    away.crash();
    sendAdmin(cluster, 'replace', { plan: false, gid: 1, from: 's3', to: 's4' });
    expectMembers(cluster, 's1 s2 s4');
    away.start();
    cluster.until(() => away.node.host.replica(1) === undefined);
  });

  test('whose learner is corrupt discards it and gets another', () => {
    const cluster = serving();
    const store = cluster.store('s4');
    sendAdmin(cluster, 'drain', { plan: false, store: 's3' });
    cluster.until(() => store.node.host.replica(1) !== undefined);
    const replica = store.node.host.replica(1);
    if (replica === undefined) throw new Error('a replica is there');
    store.node.host.attempt(replica, () => {
      throw new CorruptionError('a checksum does not fit');
    });
    expectMembers(cluster, 's1 s2 s4');
    expect(store.node.host.replica(1)?.raftId).toBe(5);
  });

  test('whose replica is corrupt gets another with a new Raft ID', () => {
    const cluster = serving(3);
    write(cluster, 'a');
    const store = cluster.stores.find((each) => each !== cluster.leader(1)) as StoreFixture;
    const replica = store.node.host.replica(1);
    if (replica === undefined) throw new Error('a replica is there');
    store.node.host.attempt(replica, () => {
      throw new CorruptionError('a checksum does not fit');
    });
    expect(replica.broken).toBeDefined();
    sendAdmin(cluster, 'replace', { plan: false, gid: 1, from: store.id, to: store.id });
    cluster.until(() => store.node.host.replica(1)?.raftId === 4);
    const rest = ['s1', 's2', 's3'].filter((id) => id !== store.id);
    expectMembers(cluster, [...rest, store.id].join(' '));
    write(cluster, 'b');
  });
});

describe('a drained and permanently stopped store', () => {
  const idsIn = ({ node }: StoreFixture): string =>
    node.config.stores.map((store) => store.storeId).join(' ');
  const isEmpty = ({ node }: StoreFixture): boolean => [...node.host.replicas()].length === 0;

  /** Drains, stops and forgets the stores. */
  const remove = (cluster: ClusterFixture, ...stores: readonly StoreFixture[]): void => {
    for (const { id } of stores) sendAdmin(cluster, 'drain', { plan: false, store: id });
    cluster.until(() => stores.every(isEmpty), 60_000);
    for (const store of stores) store.crash();
    cluster.run(1_000);
    for (const { id } of stores) sendAdmin(cluster, 'forget', { store: id });
  };

  test('is forgotten by all others, even if it was a bootstrap store', () => {
    const cluster = serving();
    const gone = cluster.store('s3');
    remove(cluster, gone);
    const rest = cluster.stores.filter((store) => store !== gone);
    cluster.until(() => rest.every((store) => idsIn(store) === 's1 s2 s4'));
    cluster.run(2_000);
    for (const { id, links } of rest) {
      expect(links.peers().map((peer) => peer.storeId)).toEqual(
        ['s1', 's2', 's4'].filter((each) => each !== id),
      );
    }
    expect(sendAdmin(cluster, 'status', { after: '' })).toMatchObject({
      result: { health: 'healthy', problems: [] },
    });
  });

  test('cannot be forgotten while running, because it would rejoin immediately', () => {
    const cluster = serving();
    const reply = cluster.client().admin('forget', { requestId: 'f', store: 's4' });
    cluster.until(() => reply.value !== undefined);
    expect(reply.value).toMatchObject({ ok: false, code: 'store-connected' });
    expect(idsIn(cluster.store('s1'))).toBe('s1 s2 s3 s4');
  });

  test.each(['its old disk', 'a blank disk'])('rejoins normally when it restarts with %s', (disk) => {
    const cluster = serving();
    const store = cluster.store('s3');
    remove(cluster, store);
    if (disk === 'a blank disk') store.wipe();
    store.start();
    cluster.until(() => cluster.stores.every((each) => idsIn(each) === 's1 s2 s3 s4'));
    sendAdmin(cluster, 'replace', { plan: false, gid: 1, from: 's4', to: 's3' });
    expectMembers(cluster, 's1 s2 s3');
    write(cluster, 'a');
  });

  test('finds the cluster through its seeds when all its known peers are gone', () => {
    const cluster = new ClusterFixture({ count: 7 });
    const [s1, s2, s3, s4, ...others] = cluster.stores as [
      StoreFixture,
      StoreFixture,
      StoreFixture,
      StoreFixture,
    ];
    const bootstrapStores = [s1, s2, s3];
    for (const store of bootstrapStores) store.bootstrap = bootstrapStores.map(({ id }) => id);
    for (const store of [...bootstrapStores, s4]) store.start();
    cluster.until(() => idsIn(s4) === 's1 s2 s3 s4');
    remove(cluster, s4);
    for (const store of others as StoreFixture[]) store.start();
    cluster.until(() => idsIn(s1) === 's1 s2 s3 s5 s6 s7');
    remove(cluster, ...bootstrapStores);
    s4.start();
    cluster.until(() => idsIn(s4) === 's4 s5 s6 s7');
  });
});

test('state is committed promptly after adding a member, whose snapshot needs that checkpoint', () => {
  const cluster = serving();
  cluster.run(500);
  const commit = vi.spyOn(cluster.leader(1).state as StateStore, 'commit');
  const urgencies = (): unknown[] => commit.mock.calls.splice(0).map(([, urgency]) => urgency);
  write(cluster, 'before');
  cluster.run(100);
  expect(urgencies()).toEqual(['relaxed']);
  const from = cluster.stores.slice(0, 3).find((store) => store !== cluster.leader(1))?.id;
  sendAdmin(cluster, 'replace', { gid: 1, from, to: 's4', plan: false });
  cluster.run(1_000);
  expect(urgencies()).toContain('timely');
});
