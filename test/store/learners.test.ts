import { must } from '@flotilla/base';
import { describe, expect, test, vi } from 'vitest';
import {
  expectLearners,
  expectVerified,
  record,
  replicaOn,
  setLearners,
  withLearner,
} from './learners-bench.ts';
import { sendAdmin } from './membership.ts';
import { MoveBench } from './moves-bench.ts';
import { recover } from './recovery-bench.ts';

function voters(bench: MoveBench): string {
  return record(bench)
    .replicas.map(({ storeId }) => storeId)
    .join(' ');
}

function problems(bench: MoveBench): string[] {
  return bench.admin('status', { after: '' }).problems.map(({ what }) => what);
}

test('a plan gives its reasons and changes nothing', () => {
  const bench = withLearner();
  const { number } = bench.config;
  const message = expect.stringMatching(/still needs 2 of 3 voters\nadd s5: .*\nremove s4: /);
  expect(setLearners(bench, ['s5'], { plan: true })).toMatchObject({ result: { message } });
  expect(setLearners(bench, ['s4'])).toMatchObject({ result: { changed: false } });
  expect(bench.config.number).toBe(number);
});

test('invalid requests are refused', () => {
  const bench = withLearner();
  sendAdmin(bench, 'drain', { store: 's5' });
  expect(() => setLearners(bench, ['s5'])).toThrow('is draining');
  expect(() => setLearners(bench, ['s1'])).toThrow('a voter of group 1');
  expect(() => setLearners(bench, ['s4', 's4'])).toThrow('two read replicas');
  expect(() => setLearners(bench, [...'abcdefg'])).toThrow('unknown-store');
  expect(() => setLearners(bench, [...'abcdefgh'])).toThrow('params.stores');
  expect(() => setLearners(bench, ['s4'], { gid: 0 })).toThrow('cannot have read replicas');
  expect(() => setLearners(bench, ['s4'], { gid: 9 })).toThrow('unknown-group');
});

test('read replicas need a finalized upgrade', () => {
  const bench = new MoveBench({ count: 4 });
  for (const store of bench.stores) store.formatMax = 1;
  expect(() => setLearners(bench.serving(), ['s4'])).toThrow('finalize');
});

describe('a read replica', () => {
  test('is removed while it is down, and added to a quiesced group', () => {
    const bench = withLearner();
    bench.store('s4').crash();
    setLearners(bench, []);
    bench.until(() => replicaOn(bench, bench.leader(1).id)?.quiet.isQuiesced === true);
    bench.store('s4').start();
    bench.until(() => replicaOn(bench, 's4') === undefined);
    setLearners(bench, ['s4', 's5']);
    expectLearners(bench, ['s4', 's5']);
  });

  test('is promoted with its data', () => {
    const bench = withLearner();
    const replica = replicaOn(bench, 's4');
    sendAdmin(bench, 'setReplicas', { gid: 1, stores: ['s1', 's2', 's3', 's5', 's4'] });
    bench.until(() => voters(bench) === 's1 s2 s3 s4 s5');
    expectLearners(bench, []);
    bench.lead(1, 's4');
    expect(replica?.isLeader).toBe(true);
    expect(bench.get('key')).toBe('value');
  });

  test('is moved by replace, and removed with its group', () => {
    const bench = withLearner();
    sendAdmin(bench, 'replace', { gid: 1, from: 's4', to: 's5' });
    expectLearners(bench, ['s5']);
    bench.join([2, 's1', 's2', 's3']);
    sendAdmin(bench, 'leave', { gids: [1] });
    bench.until(() => bench.stores.every(({ id }) => replicaOn(bench, id) === undefined));
  });

  test('is moved only to a running store, and the command can be repeated', () => {
    const bench = withLearner();
    const move = () => sendAdmin(bench, 'replace', { gid: 1, from: 's4', to: 's5' });
    bench.store('s5').crash();
    expect(move).toThrow('store-down');
    bench.store('s5').start();
    bench.run(2_000);
    expect(move()).toMatchObject({ result: { changed: true } });
    expect(move()).toMatchObject({ result: { changed: false } });
    expectLearners(bench, ['s5']);
  });

  test('is not deleted while it may hold the last copy', () => {
    const bench = withLearner();
    sendAdmin(bench, 'setReplicas', { gid: 1, stores: ['s5'] });
    bench.until(() => voters(bench) === 's5' && record(bench).change === undefined);
    bench.store('s5').crash();
    expect(() => setLearners(bench, [])).toThrow('last copy');
    expect(() => sendAdmin(bench, 'drain', { store: 's4' })).toThrow('last copy');
    for (const to of ['s1', 's4'])
      expect(() => sendAdmin(bench, 'replace', { gid: 1, from: 's4', to })).toThrow('last copy');
    expect(setLearners(bench, ['s1', 's4'])).toMatchObject({ result: { changed: true } });
    recover(bench, 's1', 's2', 's3', 's4');
    expect(bench.get('key')).toBe('value');
  });

  test('that has caught up after a snapshot retains no log', () => {
    const bench = withLearner({ logKeepBytes: 2_000 });
    const write = (): void => {
      for (let at = 0; at < 50; at++) bench.put('key', 'x'.repeat(200));
      bench.run(6_000);
    };
    write();
    setLearners(bench, ['s5']);
    expectLearners(bench, ['s5']);
    expect(bench.store('s5').node.host.figures().snapshotsInstalled).toBe(1);
    bench.store('s5').freeBytes = 0;
    bench.run(1_500);
    write();
    const { raft } = must(replicaOn(bench, bench.leader(1).id), 'the leader');
    expect(raft.firstIndex).toBeGreaterThan(raft.matchOf(5) + 1);
  });

  test('keeps its store from being forgotten until a drain removes it', () => {
    const bench = withLearner();
    bench.store('s4').crash();
    expect(() => sendAdmin(bench, 'forget', { store: 's4' })).toThrow('store-in-use');
    const message = expect.stringContaining('read replicas of group 1 are removed');
    expect(sendAdmin(bench, 'drain', { store: 's4' })).toMatchObject({ result: { message } });
    expectLearners(bench, []);
    expect(sendAdmin(bench, 'forget', { store: 's4' })).toMatchObject({ result: { changed: true } });
  });

  test('receives a drained voter only if no other store can', () => {
    const bench = withLearner();
    sendAdmin(bench, 'drain', { store: 's3' });
    bench.until(() => voters(bench) === 's1 s2 s5');
    expectLearners(bench, ['s4']);
    sendAdmin(bench, 'drain', { store: 's2' });
    bench.until(() => voters(bench) === 's1 s4 s5');
  });

  test('is neither replaced nor preferred by self-repair', () => {
    const bench = withLearner();
    bench.policy({ replaceAfterMs: 1_000 });
    const { number } = bench.config;
    bench.store('s4').crash();
    bench.run(5_000);
    expect(bench.config.number).toBe(number);
    bench.store('s4').start();
    expectLearners(bench, ['s4']);
    bench.store('s3').crash();
    bench.until(() => voters(bench) === 's1 s2 s5');
  });

  test('is recreated after its disk is wiped', () => {
    const bench = withLearner();
    bench.store('s4').wipe();
    bench.store('s4').start();
    expectLearners(bench, ['s4']);
    expect(replicaOn(bench, 's4')?.raftId).toBe(5);
    expectVerified(bench, 's4');
  });

  test('is rebuilt when the scrub finds that it differs from the only voter', () => {
    const bench = withLearner({ integrityTuning: { scrubIntervalMs: 1_000 } });
    sendAdmin(bench, 'setReplicas', { gid: 1, stores: ['s1'] });
    bench.until(() => voters(bench) === 's1');
    vi.spyOn(must(replicaOn(bench, 's4'), 'the read replica').machine, 'apply').mockImplementationOnce(
      () => {},
    );
    bench.put('skipped', 'value');
    bench.until(() => replicaOn(bench, 's4')?.raftId === 5, 60_000);
    expectLearners(bench, ['s4']);
    expectVerified(bench, 's4');
  });

  test('with a full disk delays no write, retains no log and stays ready, but is reported', () => {
    const bench = withLearner({ logKeepBytes: 2_000 });
    bench.store('s4').freeBytes = 0;
    bench.run(1_500);
    const start = bench.time.monoMs();
    for (let at = 0; at < 50; at++) bench.put('key', 'x'.repeat(200));
    expect(bench.time.monoMs() - start).toBeLessThan(50 * 3);
    bench.run(6_000);
    const { host } = bench.leader(1).node;
    const leader = must(host.replica(1), 'the leader');
    expect(host.hasFullDisk(leader)).toBe(false);
    expect(leader.raft.firstIndex).toBeGreaterThan(leader.raft.matchOf(4) + 1);
    expect(bench.store('s4').node.readiness().reasons).toEqual([]);
    expect(problems(bench)).toContain('the read replicas on s4 are behind');
  });

  test('appears in the status, and leaves its store ready without the voters', () => {
    const bench = withLearner();
    bench.run(500);
    const { health, groups } = bench.admin('status', { after: '' });
    expect(health).toBe('healthy');
    expect(groups[1]?.learners).toMatchObject([{ storeId: 's4', role: 'learner' }]);
    bench.store('s4').crash();
    expect(problems(bench).filter((what) => what.includes('s4'))).toEqual([
      'the read replicas on s4 are unreachable',
    ]);
    bench.store('s4').start();
    for (const id of ['s1', 's2', 's3', 's5']) bench.store(id).crash();
    bench.run(10_000);
    expect(bench.store('s4').node.readiness().reasons).toEqual([]);
  });
});

test.each([
  { survivors: ['s4'], voter: 's4', learners: [] },
  { survivors: ['s1'], voter: 's1', learners: [] },
  { survivors: ['s1', 's4'], voter: 's1', learners: ['s4'] },
])('a recovery from $survivors continues on $voter', ({ survivors, voter, learners }) => {
  const bench = withLearner();
  bench.run(1_000);
  recover(bench, ...survivors);
  expectLearners(bench, learners);
  expect(voters(bench)).toBe(voter);
  expect(bench.get('key')).toBe('value');
});
