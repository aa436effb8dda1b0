import type { State } from '@flotilla/library';
import { expect, test } from 'vitest';
import { TestCluster, type TestNode } from './cluster.ts';

/** Restarts the node with an `apply` that stores `odd` in place of the command 'odd'. */
function restartWith(node: TestNode, odd: () => unknown): void {
  const apply = (state: State, command: unknown): void =>
    state.put('last', command === 'odd' ? odd() : command);
  node.settings = { ...node.settings, machine: { apply } };
  node.crash().start();
}

async function clusterOf(...odds: readonly (() => unknown)[]): Promise<TestCluster> {
  const cluster = await TestCluster.start();
  for (const [at, odd] of odds.entries()) restartWith(cluster.nodes[at] as TestNode, odd);
  await cluster.finish(cluster.byRole()[0].node.read(() => {}));
  return cluster;
}

const same = (): number => 0;
const throwing = (): never => {
  throw new Error('an unknown command');
};

test.each([
  ['writes another value', () => 1],
  ['throws', throwing],
])('a node whose apply %s stops, names the command, and can be rebuilt', async (_what, odd) => {
  for (const position of [0, 2]) {
    const cluster = await clusterOf(...[0, 1, 2].map((at) => (at === position ? odd : same)));
    const [wrong, right] = [cluster.nodes[position], cluster.nodes[1]] as [TestNode, TestNode];
    // Later commands overwrite the difference.
    await cluster.finish(Promise.all(['x', 'y', 'odd', 'z'].map((command) => right.node.propose(command))));
    const error = await cluster.failure(wrong.node.closed);
    expect(error).toMatchObject({ code: 'FLOTILLA_DIVERGED', details: { index: 3 } });
    expect(error.message).toContain('since command 3:');
    await cluster.finish(right.node.propose('after'));

    cluster.isolate(wrong);
    expect((await cluster.failure(wrong.start().node.closed)).code).toBe('FLOTILLA_DIVERGED');
    cluster.heal();
    restartWith(wrong.wipe(), same);
    expect(await cluster.lines(wrong)).toEqual(['after']);
    await cluster.run(2_000);
    expect(cluster.nodes.filter(({ closed }) => closed.isDone)).toEqual([]);
  }
});

test('without a majority no node serves, until two have been rebuilt', async () => {
  const cluster = await clusterOf(
    () => 1,
    () => 2,
    () => 3,
  );
  const [a, b, c] = cluster.nodes as [TestNode, TestNode, TestNode];
  await cluster.finish(a.node.propose('odd'));
  await cluster.run(1_000);
  for (const { node } of cluster.nodes) {
    expect(await cluster.failure(node.propose('x'))).toMatchObject({
      code: 'FLOTILLA_DIVERGED',
      details: { index: 1 },
    });
    expect((await cluster.failure(node.read(() => {}))).code).toBe('FLOTILLA_DIVERGED');
    expect(node.status().problem).toContain('no majority agrees');
  }
  for (const each of [b, c]) {
    restartWith(each.crash().wipe(), same);
    await cluster.until(() => each.node.status().role !== 'joining');
    await cluster.run(1_000);
  }
  expect((await cluster.failure(a.node.closed)).code).toBe('FLOTILLA_DIVERGED');
  expect(await cluster.lines(b)).toEqual([0]);
});

test('the order of writes within a command is no difference', async () => {
  const cluster = await TestCluster.start();
  for (const [at, each] of cluster.nodes.entries()) {
    const keys = at === 0 ? ['p', 'q'] : ['q', 'p'];
    each.settings = {
      ...each.settings,
      machine: { apply: (state: State) => keys.map((key) => state.put(key, 1)) },
    };
    each.crash().start();
  }
  await cluster.finish(cluster.byRole()[0].node.propose(null));
  await cluster.run(1_000);
  for (const each of cluster.nodes) expect(await cluster.lines(each)).toEqual([1, 1]);
});

test('an object in memory that differs is found', async () => {
  const cluster = await TestCluster.start();
  for (const each of cluster.nodes) {
    const apply = (state: unknown): number => (state as boolean[]).push(each.id === 'b');
    each.settings = { ...each.settings, machine: { initial: () => [], apply } };
    each.crash().start();
  }
  const [a, b] = cluster.nodes as [TestNode, TestNode];
  await cluster.finish(a.node.propose(null));
  expect(await cluster.failure(b.node.closed)).toMatchObject({
    code: 'FLOTILLA_DIVERGED',
    details: { index: 1 },
  });
});
