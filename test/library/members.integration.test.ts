import { expect, test } from 'vitest';
import { addressOf, LibraryCluster, peersOf, type TestNode, track } from './cluster.ts';

function votersOf({ node }: TestNode): string {
  const voters = node.status().members.filter(({ isVoter }) => isVoter);
  return voters
    .map(({ id }) => id)
    .sort()
    .join('');
}

test('a cluster grows to five and shrinks to the new nodes, from any node', async () => {
  const cluster = await LibraryCluster.start({ tuning: { logKeepBytes: 1_000 } });
  const [leader, follower, other] = cluster.byRole();
  for (let at = 0; at < 50; at++) await cluster.finish(leader.node.propose(at));
  const [d, e] = ['d', 'e'].map((id) => cluster.add(id, { peers: peersOf(id, other.id) })) as [
    TestNode,
    TestNode,
  ];
  await cluster.run(1_000);
  expect(d.node.status()).toMatchObject({ role: 'joining', problem: expect.stringContaining('addMember') });
  await cluster.finish(Promise.all(['d', 'e'].map((id) => follower.node.addMember(id, addressOf(id)))));
  expect(votersOf(follower)).toBe('abcde');
  await cluster.finish(follower.node.addMember('d', addressOf('d')));

  await cluster.finish(leader.node.removeMember(leader.id));
  await cluster.finish(d.node.removeMember(follower.id));
  other.crash();
  await cluster.finish(e.node.removeMember(other.id));
  other.start();
  for (const { node } of [leader, follower, other])
    expect((await cluster.failure(node.closed)).code).toBe('FLOTILLA_REMOVED');
  expect(votersOf(e)).toBe('de');
  expect(await cluster.finish(d.node.propose('last'))).toBe(51);

  // This node knows only the founders, which have all left.
  const f = cluster.add('f', { peers: peersOf('f', 'd') });
  await cluster.finish(d.node.addMember('f', addressOf('f')));
  expect(await cluster.lines(f)).toHaveLength(51);
});

test('impossible changes are refused with their reason', async () => {
  const cluster = new LibraryCluster();
  const single = cluster.add('a', { peers: peersOf('a') });
  await cluster.finish(single.node.propose('first'));
  await expect(single.node.addMember('b', addressOf('b'))).rejects.toThrow('with itself and b in peers');
  single.settings = { ...single.settings, peers: peersOf('a', 'b') };
  const { node } = single.crash().start();
  const stranger = cluster.add('s', { peers: peersOf('s') });
  await cluster.finish(stranger.node.propose('its own'));
  const reason = async (call: Promise<void>): Promise<string> => {
    const error = await cluster.failure(call);
    expect(error).toMatchObject({ code: 'FLOTILLA_MEMBERSHIP', outcome: 'not-applied' });
    return error.message;
  };
  expect(await reason(node.removeMember('a'))).toContain('the last member');
  expect(await reason(node.removeMember('x'))).toContain('not a member');
  expect(await reason(node.transferLeadership('x'))).toContain('not a voter');
  expect(await reason(node.addMember('s', addressOf('s')))).toContain('wrong-cluster');
  expect(await reason(node.addMember('b', addressOf('typo')))).toContain('cannot add node b at typo:1');
  for (const id of 'bcdefgh') cluster.add(id, { peers: peersOf('a', id) });
  for (const id of 'bcdefg') await cluster.finish(node.addMember(id, addressOf(id)));
  expect(await reason(node.addMember('h', addressOf('h')))).toContain('at most 7');
  expect(await cluster.lines(stranger)).toEqual(['its own']);
});

test('an addition whose node dies yields to the next change', async () => {
  const cluster = await LibraryCluster.start();
  const [leader, follower] = cluster.byRole();
  const d = cluster.add('d', { peers: peersOf('d', 'a') });
  const addition = track(leader.node.addMember('d', addressOf('d')));
  await cluster.until(() => leader.node.status().members.length === 4);
  d.crash();
  await cluster.finish(leader.node.removeMember(follower.id, { timeoutMs: 20_000 }));
  expect(addition.error?.message).toContain('was cancelled');
  expect(leader.node.status().members).toHaveLength(2);
});

test('a removal that would leave no majority does not stop the cluster', async () => {
  const cluster = await LibraryCluster.start();
  const [leader, follower, other] = cluster.byRole();
  other.crash();
  const error = await cluster.failure(leader.node.removeMember(follower.id));
  expect(error).toMatchObject({ code: 'FLOTILLA_TIMEOUT', outcome: 'unknown' });
  await cluster.finish(leader.node.removeMember(other.id));
  expect(await cluster.finish(follower.node.propose('x'))).toBe(1);
});

test('a node that has lost its disk does not vote, so a committed command survives', async () => {
  const cluster = await LibraryCluster.start();
  const [leader, wiped, behind] = cluster.byRole();
  behind.crash();
  await cluster.finish(leader.node.propose('on two disks'));
  leader.crash();
  wiped.crash().wipe().start();
  behind.start();
  expect((await cluster.failure(behind.node.propose('too early'))).code).toBe('FLOTILLA_TIMEOUT');
  expect(wiped.node.status()).toMatchObject({ role: 'joining', term: 0 });
  expect(wiped.node.status().problem).toContain('waits for a majority');
  leader.start();
  await cluster.until(() => wiped.node.status().role === 'follower');
  await cluster.run(1_000);
  leader.crash();
  expect(await cluster.lines(wiped)).toEqual(['on two disks']);
});

test('the founder does not found a second cluster after losing its disk', async () => {
  const cluster = await LibraryCluster.start();
  const [a, b] = cluster.nodes as [TestNode, TestNode];
  await cluster.finish(a.node.propose('kept'));
  cluster.isolate(a.crash().wipe().start());
  await cluster.run(6_000);
  cluster.heal();
  expect(await cluster.finish(a.node.propose('second'))).toBe(2);
  expect(await cluster.lines(b)).toEqual(['kept', 'second']);
});

test('a transfer waits for a leader until its own timeout', async () => {
  const cluster = await LibraryCluster.start();
  const [, target] = cluster.byRole();
  cluster.isolate(target);
  const transfer = target.node.transferLeadership(target.id, { timeoutMs: 30_000 });
  await cluster.run(11_000);
  cluster.heal();
  await cluster.finish(transfer);
  expect(target.node.status().role).toBe('leader');
});

test('a crash of the founder at any moment does not prevent the cluster', async () => {
  for (let delayMs = 0; delayMs < 12; delayMs += 0.5) {
    const cluster = new LibraryCluster();
    const [a, b] = ['a', 'b'].map((id) => cluster.add(id, { peers: peersOf('a', 'b') })) as [
      TestNode,
      TestNode,
    ];
    await cluster.run(delayMs);
    a.crash().start();
    expect(await cluster.finish(b.node.propose('x'))).toBe(1);
  }
});

test('nodes with different peers form no cluster, and say so', async () => {
  const cluster = new LibraryCluster();
  const a = cluster.add('a', { peers: peersOf('a', 'b') });
  const b = cluster.add('b', { peers: peersOf('a', 'b', 'c') });
  const error = await cluster.failure(a.node.propose('x'));
  expect(error.outcome).toBe('not-applied');
  expect(error.message).toContain('node a has the peers a, b, but node b has a, b, c');
  expect(b.node.status().problem).toContain('no connection to node c at c:1');
  b.settings = a.settings;
  expect(await cluster.finish(b.crash().start().node.propose('x'))).toBe(1);
});

test('leadership moves on request and on close, and its signal follows', async () => {
  const signals: AbortSignal[] = [];
  const cluster = await LibraryCluster.start({ onLeader: (signal) => signals.push(signal) });
  const [, follower, target] = cluster.byRole();
  await cluster.finish(follower.node.transferLeadership(target.id));
  expect(target.node.status().role).toBe('leader');
  expect(signals.map(({ aborted }) => aborted)).toEqual([true, false]);

  const open = target.node.propose('finishes');
  await cluster.finish(target.node.close());
  expect(await open).toBe(1);
  expect(target.closed).toEqual({ isDone: true, value: undefined });
  expect(signals.map(({ aborted }) => aborted)).toEqual([true, true, false]);
  await expect(target.node.propose('late')).rejects.toMatchObject({
    code: 'FLOTILLA_CLOSED',
    outcome: 'not-applied',
  });
});

test('onApplied runs on every node, in order, and its exceptions stop nothing', async () => {
  const seen: unknown[] = [];
  const onApplied = (command: unknown, result: unknown): never => {
    seen.push(`${command}${result}`);
    throw new Error('a failing side effect');
  };
  const cluster = await LibraryCluster.start({ onApplied });
  const [leader] = cluster.byRole();
  await cluster.finish(Promise.all([leader.node.propose('x'), leader.node.propose('y')]));
  await cluster.run(100);
  expect(seen).toEqual(['x1', 'y2', 'x1', 'y2', 'x1', 'y2']);
  expect(leader.events).toContain('callback-failed');
  expect(await cluster.lines(leader)).toEqual(['x', 'y']);
});
