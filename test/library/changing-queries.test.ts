import { isDeepStrictEqual } from 'node:util';
import type { AnyMachine } from '@flotilla/library/assemble';
import { expect, test } from 'vitest';
import { LibraryCluster } from './cluster.ts';

const OPEN = Object.freeze({ name: 'open' });

/** A view cannot be identical to these. */
const CLOSED = { name: 'closed', next: [OPEN] };
const LABELS = new Map([[CLOSED, { text: 'Closed' }]]);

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
  readonly order = (a: number, b: number): number => b - a;
  readonly top = (): unknown => this.scores.sort().at(-1);
  readonly bound = this.ranked.bind(this);
  ranked(): number[] {
    return this.scores.toSorted(this.order);
  }
}

class Ledger {
  readonly #rows = [{ sum: 1 }];
  get first(): { sum: number } {
    return this.#rows[0] as { sum: number };
  }
  take(): unknown {
    return this.#pop();
  }
  #pop(): unknown {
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
  const ada = { age: 36 };
  const born = new Date(5);
  const frozen = Object.freeze({ ada });
  return {
    scores: [3, 1, 2],
    ada,
    people: [ada, { age: 7 }],
    born,
    frozen,
    status: OPEN,
    phase: CLOSED,
    users: new Map([['ada', ada]]),
    members: new Set<object>([ada, born, frozen]),
    bytes: Buffer.from('ba'),
    line: new Line(),
    ledger: new Ledger(),
    tally: new Tally([['ada', 2]]),
  };
}
type State = ReturnType<typeof initial>;

async function start(
  create: () => object = initial,
): Promise<(query: (state: State) => unknown) => Promise<unknown>> {
  const machine = { initial: create, apply: () => {}, snapshot: () => 0, restore: create };
  const cluster = await LibraryCluster.start({ machine: machine as AnyMachine });
  const [{ node }] = cluster.byRole();
  return (query) => cluster.finish(node.read(query as (state: unknown) => unknown));
}

test('a query cannot change the state', async () => {
  const read = await start();
  const writes: ((state: State) => unknown)[] = [
    (state) => state.scores.sort(),
    (state) => state.ada.age++,
    (state) => Reflect.deleteProperty(state, 'ada'),
    (state) => Object.freeze(state.ada),
    (state) => state.frozen.ada.age++,
    (state) => state.people.map((person) => person.age++),
    (state) => state.people.filter(Boolean).map((person) => person.age++),
    (state) => [...state.people].map((person) => person.age++),
    (state) => state.users.clear(),
    (state) => state.users.getOrInsert('zoe', { age: 1 }),
    (state) => Object.assign(state.users.get('ada') ?? {}, { age: 1 }),
    (state) => [...state.users].map(([, user]) => user.age++),
    (state) => [...state.users.values()].map((user) => user.age++),
    (state) => state.users.forEach((user) => void user.age++),
    (state) => state.members.delete(state.ada),
    (state) => state.line.next(),
    (state) => state.tally.count('zoe'),
    (state) => state.bytes.sort(),
    (state) => state.born.setTime(9),
    ({ members, ada }) => members.isSupersetOf(new Set([ada])) && ada.age++,
    ({ members, born }) => members.has(born) && members.clear(),
    (state) => {
      try {
        return state.scores.sort();
      } catch {
        return 'caught';
      }
    },
  ];
  for (const write of writes)
    await expect(read(write), String(write)).rejects.toThrow('a query cannot change the state');
  expect(await read((state) => ({ ...state, ledger: 0 }))).toEqual({ ...initial(), ledger: 0 });
});

test('a query reads the state like the object itself, and its answer is a copy', async () => {
  const read = await start();
  const queries: ((state: State) => unknown)[] = [
    (state) => [state.scores.toSorted(), [...state.scores].sort(), Array.isArray(state.scores)],
    (state) => JSON.stringify(state),
    (state) => [state.people.filter((person) => person === state.ada), state.scores.reduce((a, b) => a + b)],
    (state) =>
      [state.scores.values(), state.members.values()].map((items) => {
        const [first] = items;
        return [first, items.toArray().length];
      }),
    (state) => [state.users.get('ada') === state.ada, state.frozen.ada === state.ada, state.status === OPEN],
    (state) => [state.ada, state.born, state.frozen].map((member) => state.members.has(member)),
    (state) => [state.users.size, new Map(state.users), state.members.isSubsetOf(state.members)],
    ({ members, ada, born }) => [
      members.isSupersetOf(new Set([ada, born])),
      members.union(new Set([ada])).size,
    ],
    ({ members, ada }) => members.difference(new Map([[ada, 1]])).size,
    (state) => [...state.users].map((entry) => entry.reverse()),
    ({ phase }) => [phase === CLOSED, [CLOSED].includes(phase)],
    ({ phase }) => (LABELS.get(phase) as { text: string }).text,
    ({ phase }) => {
      if (phase !== CLOSED) throw new Error('still open');
      return phase.name;
    },
    ({ users }) => isDeepStrictEqual(users, new Map([['ada', { age: 36 }]])),
    ({ members }) => isDeepStrictEqual(members, initial().members),
    ({ users, scores }) => [structuredClone(users), structuredClone(scores).sort()],
    ({ ledger }) => ledger.first,
    (state) => [state.line instanceof Line, state.line.copy.sort(), state.tally.total],
    (state) => [new TextDecoder().decode(state.bytes), state.born.getTime(), { ...state.ada }],
  ];
  for (const query of queries) expect(await read(query), String(query)).toEqual(query(initial()));
  const answer = (await read(({ scores }) => ({ scores }))) as Pick<State, 'scores'>;
  expect(structuredClone(answer.scores.sort())).toEqual([1, 2, 3]);
  expect(await read(({ scores }) => scores)).toEqual([3, 1, 2]);
});

test('a write that the views cannot see is refused and undone', async () => {
  const create = () => ({ board: new Board(), ledger: new Ledger() });
  type Own = ReturnType<typeof create>;
  let snapshots = 0;
  const machine = {
    initial: create,
    apply: ({ board }: Own, score: number) => board.scores.push(score),
    snapshot: ({ board, ledger }: Own) => {
      snapshots++;
      return { scores: board.scores, first: ledger.first };
    },
    restore: ({ scores }: Board) => ({ ...create(), board: Object.assign(new Board(), { scores }) }),
  };
  const cluster = await LibraryCluster.start({ machine: machine as AnyMachine });
  const [{ node }] = cluster.byRole();
  const read = (query: (state: Own) => unknown) => cluster.finish(node.read(query as () => unknown));
  await cluster.finish(node.propose(0));
  const writes: ((state: Own) => unknown)[] = [
    ({ board }) => board.top(),
    ({ ledger }) => ledger.take(),
    ({ board }) => [structuredClone(board.scores), board.scores.sort()],
    ({ board, ledger }) => {
      board.scores.push(ledger.first.sum);
      throw new Error('after the write');
    },
  ];
  for (const write of writes) {
    await expect(read(write), String(write)).rejects.toThrow('a query cannot change the state');
    expect(await read(({ board, ledger }) => [board.scores, board.bound(), ledger.first])).toEqual([
      [3, 1, 2, 0],
      [3, 2, 1, 0],
      { sum: 1 },
    ]);
  }
  const before = snapshots;
  expect(await read(({ board }) => board.ranked())).toEqual([3, 2, 1, 0]);
  await expect(read(() => JSON.parse('absent'))).rejects.toThrow(SyntaxError);
  expect(snapshots).toBe(before);
});

test('an asynchronous query never gets the object itself', async () => {
  const read = await start();
  const late = read(async ({ scores }) => (await scores).sort());
  await expect(late).rejects.toThrow('must be synchronous');
  expect(await read(({ scores }) => scores)).toEqual([3, 1, 2]);
});

test('the instances in an answer or an error are copies, or are refused', async () => {
  const read = await start(() => ({ ...initial(), board: new Board(), weak: new WeakMap() }));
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

test('a query can use a URL and a new set, and keeps its own error', async () => {
  const read = await start(() => ({ ...initial(), url: new URL('http://127.0.0.1/a') }));
  const urlOf = (state: State): URL => Reflect.get(state, 'url');
  await expect(read((state) => urlOf(state).searchParams.set('b', '1'))).rejects.toThrow('cannot change');
  expect(((await read(urlOf)) as URL).href).toBe('http://127.0.0.1/a');
  expect(await read(({ members, ada }) => members.union(new Set()).add(ada).add({}).size)).toBe(4);
  await expect(
    read(({ members }) => Object.assign([...members.union(new Set())][0] as object, { age: 1 })),
  ).rejects.toThrow('cannot change the state');
  const error = new Error('not a private member of the club');
  await expect(
    read(() => {
      throw error;
    }),
  ).rejects.toBe(error);
});

test('a query reads buffers and patterns, and cannot change them or a weak collection', async () => {
  const create = () => {
    const { buffer } = Uint8Array.of(1, 2);
    return {
      buffer,
      data: new DataView(buffer, 1),
      pattern: Object.assign(/a/g, { lastIndex: 1 }),
      weak: new WeakSet(),
    };
  };
  const read = await start(create);
  const use = (query: (state: ReturnType<typeof create>) => unknown) => read(query as () => unknown);
  expect.soft(await use(({ buffer }) => [...new Uint8Array(buffer)])).toEqual([1, 2]);
  await expect(use(({ data }) => data.setUint8(0, 9))).rejects.toThrow('cannot change the state');
  await expect(use(({ buffer }) => new Uint8Array(buffer).fill(9))).rejects.toThrow(
    'cannot change the state',
  );
  await expect(use(({ pattern }) => pattern.test('ba'))).rejects.toThrow('cannot change the state');
  expect(await use(({ data, pattern }) => [data.getUint8(0), pattern.lastIndex])).toEqual([2, 1]);
  await expect(use(({ weak }) => void weak.add(OPEN))).rejects.toThrow('cannot change the state');
});

test('only the first query visits all properties of a large frozen object', async () => {
  let visits = 0;
  const users = Object.freeze({
    ...Object.fromEntries(Array.from({ length: 100 }, (_, at) => [`user${at}`, { age: at }])),
    get visits() {
      return ++visits;
    },
  });
  const read = await start(() => ({ ...initial(), users }));
  expect(await read((state) => state.users)).toMatchObject({ user7: { age: 7 } });
  const before = visits;
  expect(await read((state) => Reflect.get(state.users, 'user7').age)).toBe(7);
  await expect(read((state) => Reflect.get(state.users, 'user7').age++)).rejects.toThrow('cannot change');
  expect(visits).toBe(before);
});
