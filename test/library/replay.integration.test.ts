import type { SnapshotContext, State, VersionedContext } from '@flotilla/library';
import type { AnyMachine } from '@flotilla/library/assemble';
import { expect, test, vi } from 'vitest';
import { addressOf, LibraryCluster, peersOf, type TestNode } from './cluster.ts';

type Fees = { padding: string; sum: number };

/** Charges the fee of each version. The padding keeps the commands in the journal. */
function inMemory(...fees: number[]): AnyMachine {
  return {
    applyVersion: fees.length,
    initial: (): Fees => ({ padding: 'x'.repeat(20_000), sum: 0 }),
    apply(state: Fees, fails: boolean, { version }: VersionedContext) {
      state.sum += fees[version - 1] as number;
      if (fails) throw new Error('a planned failure');
      return state.sum;
    },
  } as AnyMachine;
}

function onDisk(...fees: number[]): AnyMachine {
  return {
    applyVersion: fees.length,
    apply(state: State<number>, _command: unknown, { version }: VersionedContext) {
      state.put('sum', (state.get('sum') ?? 0) + (fees[version - 1] as number));
      return state.get('sum');
    },
  } as AnyMachine;
}

async function afterTenCommands(machine: object) {
  const cluster = await LibraryCluster.start({ machine: machine as AnyMachine });
  const [leader, follower] = cluster.byRole();
  const propose = ({ node }: TestNode): Promise<unknown> => cluster.finish(node.propose(false));
  for (let count = 0; count < 10; count++) await propose(follower);
  const restart = async (each: TestNode, next: object): Promise<TestNode> => {
    if (each.isRunning) await cluster.finish(each.node.close());
    each.settings = { ...each.settings, machine: next as AnyMachine };
    return each.start();
  };
  const refusal = async (each: TestNode, next: object): Promise<string> =>
    (await cluster.failure((await restart(each, next)).node.closed)).message;
  const upgrade = async (next: object): Promise<void> => {
    for (const each of cluster.nodes) await cluster.finish((await restart(each, next)).node.ready());
    await cluster.run(3_000);
  };
  /** Passes a snapshot, at which the nodes compare their objects. */
  const expectAgreement = async (): Promise<void> => {
    await cluster.finish(Promise.all(Array.from({ length: 100 }, () => leader.node.propose(false))));
    await cluster.run(1_000);
    for (const { node } of cluster.nodes)
      expect(node.status()).toMatchObject({ problem: undefined, warnings: [] });
  };
  return { cluster, leader, follower, propose, restart, refusal, upgrade, expectAgreement };
}

test.each(['close', 'crash', 'rebuild'])(
  'changed code is refused after a %s, and both remedies work',
  async (how) => {
    const { cluster, follower, propose, restart, refusal, upgrade, expectAgreement } = await afterTenCommands(
      inMemory(2),
    );
    if (how === 'crash') await cluster.run(1_100);
    if (how !== 'close') follower.crash();
    if (how === 'rebuild') follower.wipe();
    for (const changed of [inMemory(3), inMemory(3, 3)])
      expect(await refusal(follower, changed)).toContain(
        'would change the acknowledged state as of command 10',
      );
    expect(await propose(await restart(follower, inMemory(2)))).toBe(22);
    await cluster.finish(follower.node.ready());
    await upgrade(inMemory(2, 3));
    expect(await propose(follower)).toBe(25);
    await expectAgreement();
  },
);

test('a hash in the middle of the journal is checked after all nodes have crashed', async () => {
  const { cluster, leader, propose, restart } = await afterTenCommands(inMemory(2));
  await cluster.failure(leader.node.propose(true));
  await cluster.run(1_100);
  await propose(leader);
  await cluster.run(250);
  for (const each of cluster.nodes) each.crash();
  for (const each of cluster.nodes)
    expect((await restart(each, inMemory(3))).node.status().problem).toContain('command 11');
  await cluster.run(100);
  for (const each of cluster.nodes) await restart(each, inMemory(2));
  expect(await propose(leader)).toBe(24);
});

test('addMember reports a node with changed code, and adds it with the former code', async () => {
  const { cluster, leader, propose, restart } = await afterTenCommands(inMemory(2));
  const added = cluster.add('d', { peers: peersOf('a', 'd'), machine: inMemory(3) });
  expect((await cluster.failure(leader.node.addMember('d', addressOf('d')))).message).toContain(
    'would change',
  );
  await restart(added, inMemory(2));
  await cluster.run(100);
  await cluster.finish(leader.node.addMember('d', addressOf('d')));
  expect(await propose(added)).toBe(22);
});

test('a changed restore is refused although the journal is empty', async () => {
  const machine = { initial: () => [], apply: (state: number[]) => state.push(1) };
  const { follower, refusal } = await afterTenCommands(machine);
  const changed = { ...machine, snapshot: (state: unknown) => state, restore: () => [] };
  expect(await refusal(follower, changed)).toContain('would change');
});

test('acceptReplayAt opens nodes whose former code was not deterministic, for one index only', async () => {
  let calls = 0;
  const { follower, propose, refusal, upgrade, expectAgreement } = await afterTenCommands({
    ...inMemory(2),
    apply: (state: Fees) => (state.sum += state.sum === 0 ? 2 : ++calls),
  });
  expect(await refusal(follower, { ...inMemory(2), acceptReplayAt: 9 })).toContain('acceptReplayAt: 10');
  follower.settings = { ...follower.settings, machine: { ...inMemory(2), acceptReplayAt: 10 } as AnyMachine };
  expect(follower.start().events).toContain('changed-replay-accepted');
  await upgrade(follower.settings.machine);
  await upgrade(inMemory(2));
  expect(await propose(follower)).toBe(22);
  await expectAgreement();
});

test.each([inMemory, onDisk])('a skipped release is refused by oldestApplyVersion: %o', async (machine) => {
  const { cluster, follower, propose, restart, refusal, upgrade } = await afterTenCommands(machine(2));
  const cleaned = { ...machine(3, 3), oldestApplyVersion: 2 };
  // After the first crash, the commands are only in the log.
  for (const stop of [() => follower.crash(), () => follower, () => follower.crash().wipe()]) {
    expect(await refusal(stop(), cleaned)).toContain('needs version 1 of apply');
    await cluster.finish((await restart(follower, machine(2))).node.ready());
  }
  await upgrade(machine(2, 3));
  await upgrade(cleaned);
  expect(await propose(follower)).toBe(23);
});

test.each([inMemory, onDisk])(
  'a new cluster needs no version below oldestApplyVersion: %o',
  async (machine) => {
    const cleaned = { ...machine(0, 3), oldestApplyVersion: 2 };
    const { follower, propose, restart } = await afterTenCommands(cleaned);
    expect(await propose(await restart(follower.crash(), cleaned))).toBe(33);
  },
);

test('oldestApplyVersion covers a journal that has outlasted a raise', async () => {
  const apply = (state: Fees & { set?: unknown }): void => {
    if (++state.sum > 5) state.set = new Set();
  };
  const { follower, refusal, upgrade } = await afterTenCommands({ ...inMemory(2), apply });
  await upgrade({ ...inMemory(2, 2), apply });
  expect(follower.node.status().applyVersion).toBe(2);
  expect(await refusal(follower, { ...inMemory(2, 2), oldestApplyVersion: 2 })).toContain('needs version 1');
});

const withField = {
  applyVersion: 2,
  initial: () => ({ padding: 'x'.repeat(20_000), sum: 0, lastMs: 0 }),
  apply(state: Fees & { lastMs: number }, _command: unknown, { version, timeMs }: VersionedContext) {
    if (version >= 2) state.lastMs = timeMs;
    state.sum += 2;
    return state.sum;
  },
  snapshot: (state: Fees, { version }: SnapshotContext) =>
    version >= 2 ? state : { sum: state.sum, padding: state.padding },
  restore: (stored: Fees) => ({ lastMs: 0, ...stored }),
};

test('a canary with a new field, its rollback, the upgrade and the removal of the old branch are accepted', async () => {
  const { follower, propose, restart, upgrade, expectAgreement } = await afterTenCommands(inMemory(2));
  for (const machine of [withField, inMemory(2)]) {
    await restart(follower, machine);
    for (let count = 0; count < 100; count++) await propose(follower);
  }
  await upgrade(withField);
  await propose(follower);
  await upgrade({ ...withField, oldestApplyVersion: 2, snapshot: undefined, restore: undefined });
  expect(await propose(follower)).toBe(424);
  await expectAgreement();
});

test('a restore that reorders keys causes no warning, and all nodes use its order', async () => {
  const { cluster, follower, restart, expectAgreement } = await afterTenCommands(withField);
  await restart(follower, withField);
  await expectAgreement();
  for (const { node } of cluster.nodes)
    expect(await cluster.finish(node.read((state) => Object.keys(state as object)))).toEqual([
      'lastMs',
      'padding',
      'sum',
    ]);
});

test('values of a map may differ in the order of their keys, but not in their data', async () => {
  const storing = (value: object) => ({ apply: (state: State) => state.put('key', [value]) });
  const { cluster, leader, follower, propose, restart, expectAgreement } = await afterTenCommands(
    storing({ a: 1, b: 2 }),
  );
  await restart(follower, storing({ b: 2, a: 1 }));
  await expectAgreement();
  await restart(follower, storing({ b: 1, a: 2 }));
  await propose(leader);
  expect((await cluster.failure(follower.node.closed)).code).toBe('FLOTILLA_DIVERGED');
});

test('unchanged code whose restore resets a field opens after a crash, as in 0.6.0', async () => {
  const machine = {
    ...inMemory(2),
    snapshot: (state: Fees) => state,
    restore: (state: Fees) => ({ ...state, padding: '' }),
  };
  const { cluster, leader, propose } = await afterTenCommands(machine);
  await cluster.run(1_100);
  expect(leader.node.status().warnings.join()).toContain('restore changes the state');
  for (const each of cluster.nodes) each.crash().start();
  await cluster.finish(leader.node.ready());
  expect(leader.node.status().warnings.join()).toContain('restore changes the state');
  expect(await propose(leader)).toBe(22);
});

test('a save applies no command again, also if restore adds a shared default', async () => {
  const defaults = { orders: [] as number[] };
  let applied = 0;
  const { cluster } = await afterTenCommands({
    ...inMemory(2),
    apply: () => ++applied,
    snapshot: (state: Fees) => state,
    restore: (state: Fees) => ({ ...defaults, ...state }),
  });
  await cluster.run(3_000);
  expect(applied).toBe(10 * cluster.nodes.length);
});

const inexactRestores = {
  'adds a default': (state: Fees) => ({ tags: [], ...state }),
  'resets a field': (state: Fees) => ({ ...state, padding: '' }),
  'counts its calls': (state: Fees & { restores?: number }) => ({
    ...state,
    restores: (state.restores ?? 0) + 1,
  }),
};

test.each(Object.entries(inexactRestores))(
  'changed code is refused also if restore %s',
  async (_name, restore) => {
    const machineOf = (fee: number) => ({ ...inMemory(fee), snapshot: (state: Fees) => state, restore });
    const { cluster, follower, propose, restart, refusal } = await afterTenCommands(machineOf(2));
    // The running object first derives from the original state, and then from the restored one.
    for (const sum of [22, 24]) {
      expect(await refusal(follower, machineOf(3))).toContain('would change the acknowledged state');
      await cluster.finish((await restart(follower, machineOf(2))).node.ready());
      expect(await propose(follower)).toBe(sum);
    }
  },
);

test('a corrected restore is accepted, but not together with a changed apply', async () => {
  const same = (state: Fees) => state;
  const { cluster, follower, propose, restart, refusal } = await afterTenCommands({
    ...inMemory(2),
    snapshot: same,
    restore: inexactRestores['resets a field'],
  });
  const corrected = (fee: number) => ({ ...inMemory(fee), snapshot: same, restore: same });
  expect(await refusal(follower, corrected(3))).toContain('would change the acknowledged state');
  await cluster.finish((await restart(follower, corrected(2))).node.ready());
  expect(await propose(follower)).toBe(22);
  expect(follower.node.status().warnings).toEqual([]);
});

test('unchanged code whose restore gives another result each time opens', async () => {
  let loadedAt = 0;
  const machine = {
    ...inMemory(2),
    snapshot: (state: Fees) => state,
    restore: (state: Fees) => ({ ...state, loadedAt: loadedAt++ }),
  };
  const { cluster, follower, propose, restart } = await afterTenCommands(machine);
  await cluster.finish((await restart(follower, machine)).node.ready());
  expect(await propose(follower)).toBe(22);
});

test('a save does not call restore, which may have side effects', async () => {
  const restore = vi.fn(inexactRestores['resets a field']);
  const { cluster } = await afterTenCommands({ ...inMemory(2), snapshot: (state: Fees) => state, restore });
  restore.mockClear();
  await cluster.run(3_000);
  expect(restore).not.toHaveBeenCalled();
});

test('a raise adopts the migration in restore, and warns of the change', async () => {
  type Orders = Fees & { orders?: { fee?: number }[] };
  const first = {
    ...inMemory(2),
    apply: (state: Orders, isOrder: boolean) =>
      (isOrder ? Object.assign(state, { orders: [{}] }) : state).orders,
    snapshot: (state: Orders) => state,
    restore: (state: Orders) => state,
  };
  const { cluster, leader, propose, upgrade } = await afterTenCommands(first);
  await cluster.finish(leader.node.propose(true));
  const restore = (state: Orders) => {
    for (const order of state.orders ?? []) order.fee ??= 5;
    return state;
  };
  await upgrade({ ...first, applyVersion: 2, restore });
  expect(await propose(leader)).toEqual([{ fee: 5 }]);
  expect(leader.node.status().warnings).toEqual([expect.stringContaining('restore changed the data')]);
});

test('a raise warns if the new snapshot omits a field that is still empty', async () => {
  const initial = () => ({ sum: 0, shop: { name: 'a', orders: [] } });
  const first = { ...inMemory(2), initial };
  const { leader, upgrade } = await afterTenCommands(first);
  await upgrade({
    ...first,
    applyVersion: 2,
    snapshot: (state: Fees, { version }: SnapshotContext) =>
      version === 1 ? state : { ...state, shop: { name: 'a' } },
    restore: ({ sum }: Fees) => ({ ...initial(), sum }),
  });
  expect(leader.node.status().warnings).toEqual([expect.stringContaining('changed the data')]);
});

test('a raise warns if the new snapshot omits a field of the old version', async () => {
  const first = { ...inMemory(2), snapshot: (state: Fees) => state, restore: (state: Fees) => state };
  const { cluster, leader, upgrade } = await afterTenCommands(first);
  const snapshot = (state: Fees, { version }: SnapshotContext) =>
    version === 1 ? state : { sum: state.sum };
  await upgrade({ ...first, applyVersion: 2, snapshot });
  expect(leader.node.status().warnings).toEqual([expect.stringContaining('changed the data')]);
  // This node started less than one interval of the log ago.
  const last = cluster.nodes.at(-1) as TestNode;
  const logged = last.events.length;
  await cluster.finish(last.node.close());
  expect(last.events.slice(logged)).toContain('node-warning');
});
