import { must } from '@flotilla/base';
import { describe, expect, test, vi } from 'vitest';
import type { ClusterFixture } from '../../support/store/cluster.ts';
import {
  expectLearners,
  expectVerified,
  record,
  replicaOn,
  setLearners,
  withLearner,
} from '../../support/store/learners.ts';
import { sendAdmin } from '../../support/store/membership.ts';
import { recover } from '../../support/store/recovery.ts';

function voters(cluster: ClusterFixture): string {
  return record(cluster)
    .replicas.map(({ storeId }) => storeId)
    .join(' ');
}

function problems(cluster: ClusterFixture): string[] {
  return cluster.admin('status', { after: '' }).problems.map(({ what }) => what);
}

test('a plan gives its reasons and changes nothing', () => {
  const cluster = withLearner();
  const { number } = cluster.config;
  const message = expect.stringMatching(/still needs 2 of 3 voters\nadd s5: .*\nremove s4: /);
  expect(setLearners(cluster, ['s5'], { plan: true })).toMatchObject({ result: { message } });
  expect(setLearners(cluster, ['s4'])).toMatchObject({ result: { changed: false } });
  expect(cluster.config.number).toBe(number);
});

test('invalid requests are refused', () => {
  const cluster = withLearner();
  sendAdmin(cluster, 'drain', { store: 's5' });
  expect(() => setLearners(cluster, ['s5'])).toThrow('is draining');
  expect(() => setLearners(cluster, ['s1'])).toThrow('a voter of group 1');
  expect(() => setLearners(cluster, ['s4', 's4'])).toThrow('two read replicas');
  expect(() => setLearners(cluster, [...'abcdefg'])).toThrow('unknown-store');
  expect(() => setLearners(cluster, [...'abcdefgh'])).toThrow('params.stores');
  expect(() => setLearners(cluster, ['s4'], { gid: 0 })).toThrow('cannot have read replicas');
  expect(() => setLearners(cluster, ['s4'], { gid: 9 })).toThrow('unknown-group');
});

describe('a read replica', () => {
  test('is removed while it is down, and added to a quiesced group', () => {
    const cluster = withLearner();
    cluster.store('s4').crash();
    setLearners(cluster, []);
    cluster.until(() => replicaOn(cluster, cluster.leader(1).id)?.quiet.isQuiesced === true);
    cluster.store('s4').start();
    cluster.until(() => replicaOn(cluster, 's4') === undefined);
    setLearners(cluster, ['s4', 's5']);
    expectLearners(cluster, ['s4', 's5']);
  });

  test('is promoted with its data', () => {
    const cluster = withLearner();
    const replica = replicaOn(cluster, 's4');
    sendAdmin(cluster, 'setReplicas', { gid: 1, stores: ['s1', 's2', 's3', 's5', 's4'] });
    cluster.until(() => voters(cluster) === 's1 s2 s3 s4 s5');
    expectLearners(cluster, []);
    cluster.lead(1, 's4');
    expect(replica?.isLeader).toBe(true);
    expect(cluster.get('key')).toBe('value');
  });

  test('is moved by replace, and removed with its group', () => {
    const cluster = withLearner();
    sendAdmin(cluster, 'replace', { gid: 1, from: 's4', to: 's5' });
    expectLearners(cluster, ['s5']);
    cluster.join([2, 's1', 's2', 's3']);
    sendAdmin(cluster, 'leave', { gids: [1] });
    cluster.until(() => cluster.stores.every(({ id }) => replicaOn(cluster, id) === undefined));
  });

  test('is moved only to a running store, and the command can be repeated', () => {
    const cluster = withLearner();
    const move = () => sendAdmin(cluster, 'replace', { gid: 1, from: 's4', to: 's5' });
    cluster.store('s5').crash();
    expect(move).toThrow('store-down');
    cluster.store('s5').start();
    cluster.run(2_000);
    expect(move()).toMatchObject({ result: { changed: true } });
    expect(move()).toMatchObject({ result: { changed: false } });
    expectLearners(cluster, ['s5']);
  });

  test('is not deleted while it may hold the last copy', () => {
    const cluster = withLearner();
    sendAdmin(cluster, 'setReplicas', { gid: 1, stores: ['s5'] });
    cluster.until(() => voters(cluster) === 's5' && record(cluster).change === undefined);
    cluster.store('s5').crash();
    expect(() => setLearners(cluster, [])).toThrow('last copy');
    expect(() => sendAdmin(cluster, 'drain', { store: 's4' })).toThrow('last copy');
    for (const to of ['s1', 's4'])
      expect(() => sendAdmin(cluster, 'replace', { gid: 1, from: 's4', to })).toThrow('last copy');
    expect(setLearners(cluster, ['s1', 's4'])).toMatchObject({ result: { changed: true } });
    recover(cluster, 's1', 's2', 's3', 's4');
    expect(cluster.get('key')).toBe('value');
  });

  test('that has caught up after a snapshot retains no log', () => {
    const cluster = withLearner({ tuning: { logKeepBytes: 2_000 } });
    const write = (): void => {
      for (let at = 0; at < 50; at++) cluster.put('key', 'x'.repeat(200));
      cluster.run(6_000);
    };
    write();
    setLearners(cluster, ['s5']);
    expectLearners(cluster, ['s5']);
    expect(cluster.store('s5').node.host.stats().snapshotsInstalled).toBe(1);
    cluster.store('s5').freeBytes = 0;
    cluster.run(1_500);
    write();
    const { raft } = must(replicaOn(cluster, cluster.leader(1).id), 'the leader');
    expect(raft.firstIndex).toBeGreaterThan(raft.matchOf(5) + 1);
  });

  test('keeps its store from being forgotten until a drain removes it', () => {
    const cluster = withLearner();
    cluster.store('s4').crash();
    expect(() => sendAdmin(cluster, 'forget', { store: 's4' })).toThrow('store-in-use');
    const message = expect.stringContaining('read replicas of group 1 are removed');
    expect(sendAdmin(cluster, 'drain', { store: 's4' })).toMatchObject({ result: { message } });
    expectLearners(cluster, []);
    expect(sendAdmin(cluster, 'forget', { store: 's4' })).toMatchObject({ result: { changed: true } });
  });

  test('receives a drained voter only if no other store can', () => {
    const cluster = withLearner();
    sendAdmin(cluster, 'drain', { store: 's3' });
    cluster.until(() => voters(cluster) === 's1 s2 s5');
    expectLearners(cluster, ['s4']);
    sendAdmin(cluster, 'drain', { store: 's2' });
    cluster.until(() => voters(cluster) === 's1 s4 s5');
  });

  test('is neither replaced nor preferred by self-repair', () => {
    const cluster = withLearner();
    cluster.policy({ replaceAfterMs: 1_000 });
    const { number } = cluster.config;
    cluster.store('s4').crash();
    cluster.run(5_000);
    expect(cluster.config.number).toBe(number);
    cluster.store('s4').start();
    expectLearners(cluster, ['s4']);
    cluster.store('s3').crash();
    cluster.until(() => voters(cluster) === 's1 s2 s5');
  });

  test('is recreated after its disk is wiped', () => {
    const cluster = withLearner();
    cluster.store('s4').wipe();
    cluster.store('s4').start();
    expectLearners(cluster, ['s4']);
    expect(replicaOn(cluster, 's4')?.raftId).toBe(5);
    expectVerified(cluster, 's4');
  });

  test('is rebuilt when the scrub finds that it differs from the only voter', () => {
    const cluster = withLearner({ integrityTuning: { scrubIntervalMs: 1_000 } });
    sendAdmin(cluster, 'setReplicas', { gid: 1, stores: ['s1'] });
    cluster.until(() => voters(cluster) === 's1');
    vi.spyOn(must(replicaOn(cluster, 's4'), 'the read replica').machine, 'apply').mockImplementationOnce(
      () => {},
    );
    cluster.put('skipped', 'value');
    cluster.until(() => replicaOn(cluster, 's4')?.raftId === 5, 60_000);
    expectLearners(cluster, ['s4']);
    expectVerified(cluster, 's4');
  });

  test('with a full disk delays no write, retains no log and stays ready, but is reported', () => {
    const cluster = withLearner({ tuning: { logKeepBytes: 2_000 } });
    cluster.store('s4').freeBytes = 0;
    cluster.run(1_500);
    const start = cluster.time.monoMs();
    for (let at = 0; at < 50; at++) cluster.put('key', 'x'.repeat(200));
    expect(cluster.time.monoMs() - start).toBeLessThan(50 * 3);
    cluster.run(6_000);
    const { host } = cluster.leader(1).node;
    const leader = must(host.replica(1), 'the leader');
    expect(host.hasFullDisk(leader)).toBe(false);
    expect(leader.raft.firstIndex).toBeGreaterThan(leader.raft.matchOf(4) + 1);
    expect(cluster.store('s4').node.readiness().reasons).toEqual([]);
    expect(problems(cluster)).toContain('the read replicas on s4 are behind');
  });

  test('appears in the status, and leaves its store ready without the voters', () => {
    const cluster = withLearner();
    cluster.run(500);
    const { health, groups } = cluster.admin('status', { after: '' });
    expect(health).toBe('healthy');
    expect(groups[1]?.learners).toMatchObject([{ storeId: 's4', role: 'learner' }]);
    cluster.store('s4').crash();
    expect(problems(cluster).filter((what) => what.includes('s4'))).toEqual([
      'the read replicas on s4 are unreachable',
    ]);
    cluster.store('s4').start();
    for (const id of ['s1', 's2', 's3', 's5']) cluster.store(id).crash();
    cluster.run(10_000);
    expect(cluster.store('s4').node.readiness().reasons).toEqual([]);
  });
});

test.each([
  { survivors: ['s4'], voter: 's4', learners: [] },
  { survivors: ['s1'], voter: 's1', learners: [] },
  { survivors: ['s1', 's4'], voter: 's1', learners: ['s4'] },
])('a recovery from $survivors continues on $voter', ({ survivors, voter, learners }) => {
  const cluster = withLearner();
  cluster.run(1_000);
  recover(cluster, ...survivors);
  expectLearners(cluster, learners);
  expect(voters(cluster)).toBe(voter);
  expect(cluster.get('key')).toBe('value');
});
