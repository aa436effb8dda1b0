// A program for what 0.5.0 added. It is only compiled. Do not adapt it to a later version.
import type { Db, KeyRecord, Scan } from '@flotilla/client';
import {
  type MapMachine,
  type MemoryMachine,
  type NodeStatus,
  openRaft,
  type RaftNode,
  type ReadonlyState,
  type State,
} from '@flotilla/library';
import { testRaft } from '@flotilla/testkit';

function scanOf<T>(results: T[]): Scan<T> {
  async function* generate(): AsyncGenerator<T, void, undefined> {
    yield* results;
  }
  return Object.assign(generate(), { toArray: async () => results });
}

export function useScan(db: Db, cached: KeyRecord[] | undefined): Pick<Db, 'scan' | 'keys'> {
  let rows = db.scan();
  if (cached !== undefined) rows = scanOf(cached);
  return { scan: () => rows, keys: () => scanOf([]) };
}

const onDisk: MapMachine<number, number, number> = {
  apply(state, step, { index }) {
    state.put('sum', (state.get('sum') ?? 0) + step);
    return index;
  },
};

const inMemory: MemoryMachine<number, number, number[]> = {
  initial: () => [],
  apply: (state, step) => state.push(step),
  snapshot: (state) => state,
  restore: (snapshot) => snapshot,
};

const fakeState: State<number> = { get: () => 1, scan: () => [['sum', 1]], put: () => {}, delete: () => {} };

const fakeStatus: NodeStatus = {
  id: 'a',
  role: 'leader',
  leader: 'a',
  term: 1,
  appliedIndex: 0,
  members: [{ id: 'a', address: undefined, isVoter: true, isConnected: true }],
  problem: undefined,
};

const fakeNode: RaftNode<number, number, ReadonlyState<number>> = {
  propose: async (step) => onDisk.apply(fakeState, step, { index: 1, timeMs: 0 }),
  read: async (query) => query(fakeState),
  addMember: async () => {},
  removeMember: async () => {},
  transferLeadership: async () => {},
  status: () => fakeStatus,
  close: async () => {},
  closed: Promise.resolve(),
  [Symbol.asyncDispose]: async () => {},
};

function patient<View>(node: RaftNode<number, number, View>): RaftNode<number, number, View> {
  return { ...node, propose: (step) => node.propose(step, { timeoutMs: 60_000 }) };
}

export async function useLibrary(isTest: boolean): Promise<boolean> {
  let map = await openRaft({ ...onDisk, dataDir: 'map' });
  if (isTest) map = fakeNode;
  let memory = await openRaft({ ...inMemory, dataDir: 'memory' });
  memory = patient(memory);
  let untyped = await openRaft(JSON.parse('{}'));
  if (isTest) untyped = fakeNode;
  await untyped.close();
  await memory.read((state) => inMemory.restore?.(inMemory.snapshot?.(state) ?? inMemory.initial()));
  return { joining: false, follower: true, candidate: true, leader: true, closed: false }[map.status().role];
}

export async function useTestKit(isFaked: boolean): Promise<number> {
  using cluster = testRaft(onDisk, { seed: 1 });
  let node = cluster.node();
  if (isFaked) node = fakeNode;
  return await cluster.run(() => node.propose(1));
}
