import { expect, test } from 'vitest';
import { addressOf, LibraryCluster, peersOf, type TestNode } from './cluster.ts';

test.each(['a', 'b'])('no cluster forms with a node that joins (%s)', async (joining) => {
  const cluster = new LibraryCluster();
  for (const id of 'ab') cluster.add(id, { peers: peersOf('a', 'b'), join: id === joining });
  cluster.add('alone', { join: true });
  await cluster.run(10_000);
  for (const { node } of cluster.nodes)
    expect(node.status()).toMatchObject({
      clusterId: undefined,
      problem: expect.stringContaining('with join: false'),
    });
});

test('by default, empty nodes with other peers wait, and a single one founds a cluster', async () => {
  const cluster = new LibraryCluster();
  const nodes = ['a', 'b'].map((id) => cluster.add(id, { peers: peersOf('a', 'b'), join: undefined }));
  const alone = cluster.add('alone', { peers: peersOf('alone'), join: undefined });
  await cluster.run(10_000);
  expect(alone.node.status().clusterId).toBeDefined();
  for (const { node } of nodes)
    expect(node.status()).toMatchObject({
      clusterId: undefined,
      problem: expect.stringContaining('open all its nodes with join: false'),
    });
});

test('a minority that could found a cluster is warned, and with join it waits for the majority', async () => {
  const cluster = new LibraryCluster();
  const [a, b] = ['a', 'b'].map((id) => cluster.add(id, { peers: peersOf('a', 'b') })) as [
    TestNode,
    TestNode,
  ];
  await cluster.finish(a.node.propose('first'));
  expect(a.node.status().warnings).toEqual([]);
  for (const id of 'cde') {
    cluster.add(id, { peers: peersOf('a', id), join: true });
    await cluster.finish(a.node.addMember(id, addressOf(id)));
  }
  expect(a.node.status().warnings).toEqual([expect.stringContaining('join: true')]);
  a.settings = { ...a.settings, join: true };
  cluster.cut((from, to) => from < 'c' !== to < 'c');
  for (const each of [a, b]) each.crash().wipe().start();
  expect((await cluster.failure(a.node.propose('second'))).outcome).toBe('not-applied');
  cluster.heal();
  await cluster.finish(a.node.ready({ timeoutMs: 50_000 }));
  expect(await cluster.lines(a)).toEqual(['first']);
});

test('nodes that first ran alone report each other, until they follow the advice', async () => {
  const cluster = new LibraryCluster();
  for (const id of 'abc') {
    const each = cluster.add(id, {});
    await cluster.finish(each.node.propose(id));
    each.settings = { ...each.settings, peers: peersOf('a', 'b', 'c'), join: true };
    each.crash().start();
  }
  await cluster.run(5_000);
  for (const { node } of cluster.nodes)
    expect((await cluster.failure(node.ready())).message).toContain('another cluster');
  const [a, b, c] = cluster.nodes as [TestNode, TestNode, TestNode];
  b.crash().wipe().start();
  await cluster.finish(a.node.addMember('b', addressOf('b')));
  // One foreign node is reported, but does not take the others out of service.
  await cluster.finish(a.node.ready());
  expect(a.node.status().problem).toContain('the address of node c (c:1)');
  c.crash().wipe().start();
  await cluster.finish(a.node.addMember('c', addressOf('c')));
  expect(await cluster.lines(c)).toEqual(['a']);
  for (const { node } of cluster.nodes) expect(node.status().problem).toBeUndefined();
});

test('members that have lost their disks do not count as connected', async () => {
  const cluster = await LibraryCluster.start();
  const [survivor, ...lost] = cluster.byRole();
  for (const each of lost) each.crash().wipe().start();
  await cluster.run(6_000);
  expect(survivor.node.metrics()).toMatchObject({ voters: 3, connectedVoters: 1, hasProblem: 1 });
  expect(survivor.node.status().problem).toContain('recoverRaft');
});
