import { isDeepStrictEqual } from 'node:util';
import { serialize } from 'node:v8';
import type { AnyMachine, ServiceStatus } from '@flotilla/library/assemble';
import { expect, test } from 'vitest';
import { LibraryCluster, type TestNode } from './cluster.ts';

const OPEN = Object.freeze({ name: 'open' });

const CLOSED = { name: 'closed', next: [OPEN] };

class Line {
  names = ['zoe', 'ada'];
  get copy(): string[] {
    return [...this.names];
  }
  next(): string | undefined {
    return this.names.shift();
  }
}

class Board {
  scores = [3, 1, 2];
  readonly top = (): unknown => this.scores.sort().at(-1);
}

class Ledger {
  readonly #rows = [{ sum: 1 }];
  get first(): { sum: number } {
    return this.#rows[0] as { sum: number };
  }
  take(): unknown {
    return this.#rows.pop();
  }
}

class Tally extends Map<string, number> {
  get total(): number {
    return this.values().reduce((sum, count) => sum + count, this.size);
  }
  count(name: string): void {
    this.set(name, 1);
  }
}

function initial() {
  const queue = [2, 1];
  return {
    scores: [3, 1, 2],
    ada: { age: 36, name: 'Ada' },
    born: new Date(5),
    phase: CLOSED,
    members: new Set(['ada']),
    bytes: Buffer.from('ba'),
    line: new Line(),
    board: new Board(),
    ledger: new Ledger(),
    tally: new Tally([['ada', 2]]),
    queue: () => queue,
  };
}
type State = ReturnType<typeof initial>;

function snapshot({ scores, ada, born, members, bytes, line, board, ledger, tally, queue }: State): unknown {
  return [
    scores,
    ada,
    born,
    [...members],
    bytes,
    line.names,
    board.scores,
    ledger.first,
    [...tally],
    queue(),
  ];
}

async function start(
  create: () => object = initial,
): Promise<(query: (state: State) => unknown) => Promise<unknown>> {
  const machine = { initial: create, apply: () => {}, snapshot, restore: create };
  const cluster = await LibraryCluster.start({ machine: machine as AnyMachine });
  const [{ node }] = cluster.byRole();
  await cluster.finish(node.propose(null));
  return (query) => cluster.finish(node.read(query as (state: unknown) => unknown));
}

test('a write of a query is refused and undone', async () => {
  const read = await start();
  const writes: ((state: State) => unknown)[] = [
    ({ scores }) => scores.sort(),
    ({ ada }) => ada.age++,
    (state) => Reflect.deleteProperty(state, 'members'),
    (state) => Object.assign(state, { ada: { name: 'Ada', age: 36 } }).ada,
    ({ members }) => members.clear(),
    ({ line }) => line.next(),
    ({ tally }) => tally.count('zoe'),
    ({ bytes }) => bytes.sort(),
    ({ born }) => born.setTime(9),
    ({ board }) => board.top(),
    ({ ledger }) => ledger.take(),
    ({ queue }) => queue().sort(),
    ({ phase, scores }) => phase === CLOSED && scores.sort(),
    ({ scores }) => [serialize(scores), scores.sort()],
    ({ scores }) => JSON.parse(String(scores.sort())),
  ];
  for (const write of writes) {
    await expect(read(write), String(write)).rejects.toThrow('a query cannot change the state');
    expect(await read(snapshot)).toEqual(snapshot(initial()));
  }
});

test('a query runs once, on the object itself, and its answer is a copy', async () => {
  const read = await start();
  const todo = [0, 1, 2];
  const positions = [0, 1].values();
  expect(await read(({ scores }) => todo.splice(0, 2).map((at) => scores[at]))).toEqual([3, 1]);
  expect(await read(({ scores }) => Array.from(positions, (at) => scores[at]))).toEqual([3, 1]);
  expect(todo).toEqual([2]);
  expect(
    await read(({ phase, members }) => phase === CLOSED && isDeepStrictEqual(members, new Set(['ada']))),
  ).toBe(true);
  ((await read(({ scores }) => scores)) as number[]).sort();
  expect(await read(({ scores }) => scores)).toEqual([3, 1, 2]);
});

test('an asynchronous query never gets the object itself', async () => {
  const read = await start();
  const late = read(async ({ scores }) => (await scores).sort());
  await expect(late).rejects.toThrow('must be synchronous');
  expect(await read(({ scores }) => scores)).toEqual([3, 1, 2]);
});

test('the instances in an answer or an error are copies, or are refused', async () => {
  const read = await start(() => ({ ...initial(), weak: new WeakMap() }));
  const thrown = read(({ line, tally }) => {
    throw Object.assign(new RangeError('full'), { line, tally });
  }).catch((error: unknown) => error);
  expect(await thrown).toMatchObject({ name: 'RangeError', message: 'full' });
  for (const copy of [await read(({ line, tally }) => ({ line, tally })), await thrown]) {
    const { line, tally } = copy as State;
    tally.count('zoe');
    expect([line.next(), tally.total]).toEqual(['zoe', 5]);
  }
  expect(await read(({ line, tally }) => [line.copy, tally.total])).toEqual([['zoe', 'ada'], 3]);
  for (const name of ['ledger', 'board', 'weak'])
    await expect(read((state) => [Reflect.get(state, name)])).rejects.toThrow('cannot be copied');
});

test('a query keeps an error that contains no object, and can return a URL', async () => {
  const read = await start();
  const error = new Error('not a member');
  await expect(
    read(() => {
      throw error;
    }),
  ).rejects.toBe(error);
  expect(((await read(() => new URL('http://127.0.0.1/a'))) as URL).href).toBe('http://127.0.0.1/a');
});

type Bids = { padding: string; bids: number[] };
const LARGE = 200_000;
const bidsOf = ({ bids }: Bids): number[] => bids;
const ranked = ({ bids }: Bids): number[] => bids.sort((left, right) => right - left);

/** Three nodes with the bids 1 to 3. A command is a bid, or a string that only fills the journal. */
async function auction(bytes: number, more: object = {}) {
  const counts = { snapshots: 0 };
  const machine = {
    applyVersion: 1,
    initial: (): Bids => ({ padding: 'x'.repeat(bytes), bids: [] }),
    apply({ bids }: Bids, bid: unknown) {
      if (typeof bid === 'number') bids.push(bid);
    },
    snapshot(state: Bids) {
      counts.snapshots++;
      return state;
    },
    ...more,
  };
  const cluster = await LibraryCluster.start({ machine: machine as AnyMachine });
  const [leader] = cluster.byRole();
  const propose = (command: unknown) => cluster.finish(leader.node.propose(command));
  const read = (query: (state: Bids) => unknown, { node }: TestNode = leader) =>
    cluster.finish(node.read(query as () => unknown));
  for (const bid of [1, 2, 3]) await propose(bid);
  return {
    cluster,
    leader,
    counts,
    propose,
    read,
    warnings: () => (leader.node.status() as ServiceStatus).warnings.join(),
    /** Each call is a new closure with the same text. */
    readOften: (query: (state: Bids) => unknown = () => 0) =>
      cluster.finish(
        Promise.allSettled(
          Array.from({ length: 30 }, () => leader.node.read((state) => query(state as Bids))),
        ),
      ),
    async expectEverywhere(bids: number[]) {
      await cluster.run(1_000);
      for (const each of cluster.nodes) expect(await read(bidsOf, each)).toEqual(bids);
    },
  };
}

test('a write of validate is undone and reported, its verdict stands, and the cluster restarts', async () => {
  const { cluster, propose, warnings, expectEverywhere } = await auction(2_000, {
    validate: (state: Bids, bid: number) => bid > (ranked(state)[0] ?? 0),
  });
  await expect(propose(2)).rejects.toThrow('validate returned false');
  await propose(4);
  await expectEverywhere([1, 2, 3, 4]);
  expect(warnings()).toContain('validate has changed the state');
  await Promise.all([cluster.run(2_000), ...cluster.nodes.map(({ node }) => node.close())]);
  for (const each of cluster.nodes) each.start();
  await expectEverywhere([1, 2, 3, 4]);
});

test('frequent queries are sampled, and the first call of another one is still checked', async () => {
  const { cluster, counts, read, readOften, expectEverywhere } = await auction(LARGE);
  await readOften();
  const before = counts.snapshots;
  await readOften();
  expect(counts.snapshots - before).toBeLessThanOrEqual(2);
  await expect(read(ranked)).rejects.toThrow('cannot change the state');
  await cluster.run(20_000);
  expect(await readOften(ranked)).toMatchObject(Array(30).fill({ status: 'rejected' }));
  await expectEverywhere([1, 2, 3]);
});

test('functions beyond the limit share one allowance', async () => {
  const { counts, read } = await auction(20_000);
  const readDistinct = async (from: number, to: number) => {
    for (let at = from; at < to; at++)
      await read(Object.defineProperty(() => 0, 'name', { value: `q${at}` }));
  };
  await readDistinct(0, 320);
  const before = counts.snapshots;
  await readDistinct(320, 350);
  expect(counts.snapshots - before).toBeLessThanOrEqual(2);
});

test('neither harmless queries nor an undone write repeat a command', async () => {
  let nextId = 0;
  const { cluster, leader, read, readOften, warnings } = await auction(LARGE, {
    // The first command takes a snapshot, on which the nodes must agree.
    apply: ({ bids }: Bids, bid: number) => bids.push(bid === 1 ? -1 : nextId++),
  });
  await cluster.run(1_000);
  const acknowledged = await read(bidsOf);
  await readOften();
  await cluster.run(10_000);
  expect([await read(bidsOf), warnings()]).toEqual([acknowledged, '']);
  await expect(read(ranked)).rejects.toThrow('cannot change the state');
  expect(await read(bidsOf)).toEqual(acknowledged);
  await cluster.finish(leader.node.close());
  expect(nextId).toBe(6);
});

test('a write remains, with a warning, if undoing it would lose data', async () => {
  const { read, warnings } = await auction(2_000, {
    restore: (state: Bids) => ({ ...state, bids: state.bids.slice(0, 1) }),
  });
  await expect(read(ranked)).rejects.toThrow('cannot change the state');
  expect(await read(bidsOf)).toEqual([3, 2, 1]);
  expect(warnings()).toContain('the write remains');
});
