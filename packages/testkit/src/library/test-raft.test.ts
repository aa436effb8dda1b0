import type { State } from '@flotilla/library/assemble';
import { expect, test } from 'vitest';
import { type TestRaft, testRaft } from './test-raft.ts';

function adder(factor: number) {
  return {
    apply(state: State<number>, step: number): number {
      const sum = (state.get('sum') ?? 0) + factor * step;
      state.put('sum', sum);
      return sum;
    },
  };
}

async function proposeAndCheck(cluster: TestRaft<number, unknown, unknown>, id = 'n1'): Promise<void> {
  await cluster.run(() => cluster.node(id).propose(1));
  await cluster.check();
}

test('a command survives a power cut of all nodes, and handles stay valid', async () => {
  using cluster = testRaft(adder(1));
  const node = cluster.node('n2');
  await cluster.run(async () => {
    await node.propose(5);
    cluster.powerCut(...cluster.nodes);
    expect(node.status().role).toBe('closed');
    await expect(node.propose(1)).rejects.toMatchObject({ code: 'FLOTILLA_CLOSED', outcome: 'not-applied' });
    cluster.recover();
    expect(await node.read((state) => state.get('sum'))).toBe(5);
  });
});

test('a call that is open when its node dies has an unknown outcome', async () => {
  using cluster = testRaft(adder(1));
  const proposal = cluster.node('n1').propose(1);
  cluster.kill('n1');
  await expect(cluster.run(() => proposal)).rejects.toMatchObject({ outcome: 'unknown' });
});

test.each(['pause', 'partition'] as const)('a %s of the leader lets another node lead', async (fault) => {
  using cluster = testRaft(adder(1));
  const leader = cluster.leader() as string;
  if (fault === 'pause') cluster.pause(leader);
  else cluster.partition([leader]);
  await cluster.run(() => cluster.node(cluster.nodes.find((id) => id !== leader)).propose(1));
  expect(cluster.leader()).not.toBe(leader);
  expect(cluster.node(leader).status().appliedIndex).toBe(0);
  await cluster.check();
  expect(cluster.node(leader).status().appliedIndex).toBe(1);
});

test('a storm works on a single node', async () => {
  using cluster = testRaft(adder(1), { nodes: 1 });
  await cluster.storm(20_000);
  await expect(proposeAndCheck(cluster)).resolves.toBeUndefined();
});

test('an upgrade that changes an existing command fails, and shows both writes', async () => {
  using cluster = testRaft(adder(1), { seed: 7 });
  cluster.restart('n3', adder(2));
  await expect(proposeAndCheck(cluster)).rejects.toThrow(
    /applied command 1 differently \(seed 7,[\s\S]*effect on n3: put "sum" 2/,
  );
});

test('a result that depends on a variable outside the state fails', async () => {
  let calls = 0;
  using cluster = testRaft({ apply: (_state, _step: number) => calls++ });
  await expect(proposeAndCheck(cluster)).rejects.toThrow(/^determinism: [\s\S]*result on n\d: 1/);
});

test('a restore that loses part of the state fails', async () => {
  using cluster = testRaft({
    initial: () => ({ sum: 0 }),
    apply: (state, step: number) => (state.sum += step),
    snapshot: ({ sum }) => sum,
    restore: () => ({ sum: 0 }),
  });
  const program = async (): Promise<void> => {
    for (let call = 0; call < 500; call++) await cluster.node('n1').propose(1);
    cluster.wipe('n3');
    await cluster.check();
  };
  await expect(cluster.run(program)).rejects.toThrow(/^(determinism|convergence): /);
});

test('a read that changes the state fails the run', async () => {
  using cluster = testRaft({ initial: () => [2, 1], apply: () => {} });
  await expect(cluster.run(() => cluster.node().read((state) => state.sort()))).rejects.toThrow(
    'a query cannot change the state',
  );
});

test('nodes with different states fail the check', async () => {
  let calls = 0;
  using cluster = testRaft({ initial: () => [calls++], apply: () => {} });
  await expect(cluster.check()).rejects.toThrow(/^convergence: .* have different states/);
});

test('the loss of a majority of the disks fails the check', async () => {
  using cluster = testRaft(adder(1));
  for (const id of ['n1', 'n2']) cluster.wipe(id);
  await expect(cluster.check()).rejects.toThrow(/^liveness: the cluster did not recover/);
});

test('a call outside run says so', async () => {
  using cluster = testRaft(adder(1));
  await expect(cluster.node().propose(1)).rejects.toThrow('the call was made outside cluster.run');
});

test('invalid arguments say what to do', async () => {
  expect(() => testRaft(adder(1), { nodes: 8 })).toThrow('nodes must be a whole number from 1 to 7, not 8');
  expect(() => testRaft({} as never)).toThrow('testRaft needs a machine');
  const cluster = testRaft(adder(1));
  expect(() => cluster.kill('s1')).toThrow('there is no node s1: this cluster has n1, n2, n3');
  await expect(cluster.addNode('a:b')).rejects.toThrow('cannot name a node');
  cluster.close();
  await expect(cluster.advance(1)).rejects.toThrow('this cluster is closed');
});
