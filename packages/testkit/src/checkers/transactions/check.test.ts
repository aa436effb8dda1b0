import { Prng } from '@flotilla/base';
import { describe, expect, test } from 'vitest';
import { CheckFailure } from '../failure.ts';
import { checkTransactions } from './check.ts';
import type { ListStep, ListTransaction } from './history.ts';

function failureOf(history: readonly ListTransaction[]): CheckFailure | undefined {
  try {
    checkTransactions(history);
    return undefined;
  } catch (error) {
    if (error instanceof CheckFailure) return error;
    throw error;
  }
}

/** `1-4 x=ab x+c` runs from 1 to 4, reads [a, b] from x and appends c. `?` marks unknown, `!` not applied. */
function parse(text: string): ListTransaction[] {
  return text.split(' | ').map((line, at) => {
    const [span = '', ...words] = line.split(' ');
    const [invokedAt = 0, respondedAt] = span.split('-').map((part) => Number.parseInt(part, 10));
    const outcome = ({ '?': 'unknown', '!': 'not-applied' } as const)[span.slice(-1)] ?? 'committed';
    const steps = words.map(
      ([key = '', operator, ...list]): ListStep =>
        operator === '=' ? { kind: 'read', key, list } : { kind: 'append', key, element: list.join('') },
    );
    return { client: `c${at + 1}`, invokedAt, respondedAt, outcome, steps };
  });
}

test.each([
  ['serial transactions', '1-2 x= x+a | 3-4 x=a x+b y+a | 5-6 x=ab y=a'],
  ['reads of own appends', '1-2 x+a | 3-4 x=a x+b x=ab x+c x=abc'],
  ['concurrent transactions in reverse order', '1-4 x+a | 2-3 x+b | 5-6 x=ba'],
  ['a read that misses a concurrent append', '1-3 x+a | 2-4 x='],
  ['equal positions are concurrent', '1-2 x+a | 2-3 x='],
  ['appends that nobody reads', '1-2 x+a | 3-4 x+b'],
  ['a last reader that also appends', '1-9 x= | 1-9 x= x+a | 1-9 x+b'],
  ['an unknown outcome that never takes effect', '1? x+a | 3-4 x='],
  ['an unknown outcome that takes effect after the caller gave up', '1-2? x+a | 3-4 x= | 5-6 x=a'],
  ['inconsistent reads without a commit', '1-2! x=zz x+a | 1? x=q x+b | 3-4 x=b'],
])('accepts %s', (_, text) => {
  expect(failureOf(parse(text))?.report()).toBeUndefined();
});

test.each([
  ['an aborted read', '1-2! x+a | 3-4 x=a', 'aborted read'],
  ['an intermediate read', '1-4 x+a x+b | 2-3 x=a', 'intermediate read'],
  ['an intermediate read beside a complete one', '1-4 x+a x+b | 2-3 x=a | 5-6 x=ab', 'intermediate read'],
  ['interleaved appends', '1-4 x+a x+b | 1-4 x+c | 5-6 x=acb', 'intermediate read'],
  ['reordered appends', '1-2 x+a x+b | 3-4 x=ba', 'intermediate read'],
  ['a missing own append', '1-2 x+a x=', 'internal inconsistency'],
  ['a read of a later own append', '1-2 x=a x+a', 'internal inconsistency'],
  ['a non-repeatable read', '1-4 x= x=a | 2-3 x+a', 'internal inconsistency'],
  ['an append applied twice', '1-2 x+a | 3-4 x=aa', 'duplicate element'],
  ['an element of another key', '1-2 y+a | 3-4 x=a', 'unknown element'],
  ['incompatible orders', '1-9 x+a | 1-9 x+b | 1-9 x=ab | 1-9 x=ba', 'incompatible orders'],
  ['an element that is not unique', '1-2! x+a | 3-4 x+a', 'invalid history'],
  ['a lost append', '1-2 x+a | 3-4 x+b | 5-6 x=b', 'lost append'],
  ['a stale read', '1-2 x+a | 3-4 x= | 5-6 x=a', 'stale read'],
  ['a lost update', '1-9 x= x+a | 1-9 x= x+b', 'cycle'],
  ['a write cycle', '1-9 x+a y+a | 1-9 x+b y+b | 1-9 x=ab y=ba', 'cycle'],
  ['circular information flow', '1-9 x+a y=b | 1-9 y+b x=a', 'cycle'],
  ['read skew', '1-9 x+a y+a | 1-9 x=a y=', 'cycle'],
  ['write skew', '1-9 x= y+a | 1-9 y= x+b', 'cycle'],
  ['a long fork', '1-9 x+a | 1-9 y+b | 1-9 x=a y= | 1-9 x= y=b', 'cycle'],
  ['half of a transaction with an unknown outcome', '1? x+a y+a | 2-3 x=a | 4-5 y=', 'cycle'],
  ['a read from the future', '1-2 x=a | 3? x+a', 'cycle'],
  ['appends against real time', '1-2 x+a | 3-4 x+b | 1-9 x=ba', 'cycle'],
])('rejects %s', (_, text, message) => {
  expect(failureOf(parse(text))).toMatchObject({
    checker: 'serializability',
    message: expect.stringContaining(message),
  });
});

test('explains each edge of a cycle', () => {
  expect(failureOf(parse('4-5 y+b | 2-3 x+a | 1-9 x= y=b | 6-7 z+c'))?.story).toEqual([
    'T1: c3 [1, 9] committed: read "x" = []; read "y" = ["b"]',
    'T2: c2 [2, 3] committed: append "a" to "x"',
    'T3: c1 [4, 5] committed: append "b" to "y"',
    'T1 precedes T2: T1 did not read "a" in "x", appended by T2',
    'T2 precedes T3: T2 ended before T3 began',
    'T3 precedes T1: T1 read "b" in "y", appended by T3',
  ]);
});

test('reduces a cycle through 15,000 transactions to two', () => {
  const history = Array.from({ length: 15_000 }, (_, at): ListTransaction => {
    const steps: ListStep[] = [
      { kind: 'read', key: `k${at}`, list: at === 0 ? [] : ['a'] },
      { kind: 'append', key: `k${at + 1}`, element: 'a' },
    ];
    return { client: 'c', invokedAt: 2 * at, respondedAt: 2 * at + 1, outcome: 'committed', steps };
  });
  expect(failureOf(history)).toBeUndefined();
  const steps: ListStep[] = [{ kind: 'read', key: 'k1', list: [] }];
  history.push({ client: 'late', invokedAt: 30_000, respondedAt: 30_001, outcome: 'committed', steps });
  expect(failureOf(history)?.story.slice(2)).toEqual([
    'T1 precedes T2: T1 ended before T2 began',
    'T2 precedes T1: T2 did not read "a" in "k1", appended by T1',
  ]);
});

describe('against a brute-force search', () => {
  type Lists = Readonly<Record<string, readonly string[]>>;

  const pick = <T>(random: Prng, choices: readonly T[]): T => choices[random.below(choices.length)] as T;

  /** Returns the lists after the steps, and the steps with the results that their reads have. */
  function execute(before: Lists, steps: readonly ListStep[]): { after: Lists; results: ListStep[] } {
    const after = { ...before };
    const results = steps.map((step) => {
      const list = after[step.key] ?? [];
      if (step.kind === 'read') return { ...step, list };
      after[step.key] = [...list, step.element];
      return step;
    });
    return { after, results };
  }

  function hasSerialOrder(remaining: readonly ListTransaction[], lists: Lists): boolean {
    const committed = remaining.filter(({ outcome }) => outcome === 'committed');
    if (committed.length === 0) return true;
    return remaining.some((next) => {
      if (next.outcome === 'not-applied') return false;
      if (committed.some(({ respondedAt = Infinity }) => respondedAt < next.invokedAt)) return false;
      const { after, results } = execute(lists, next.steps);
      if (next.outcome === 'committed' && JSON.stringify(results) !== JSON.stringify(next.steps))
        return false;
      return hasSerialOrder(
        remaining.filter((other) => other !== next),
        after,
      );
    });
  }

  /** An execution with occasional old snapshots, corrupted reads, wrong outcomes and shifted times. */
  function randomHistory(random: Prng): ListTransaction[] {
    const states: Lists[] = [{}];
    return Array.from({ length: 2 + random.below(5) }, (_, at): ListTransaction => {
      const planned = Array.from({ length: 1 + random.below(4) }, (_, step): ListStep => {
        const key = pick(random, ['x', 'y', 'z']);
        return random.chance(0.5)
          ? { kind: 'read', key, list: [] }
          : { kind: 'append', key, element: `${at}.${step}` };
      });
      const latest = states.at(-1) as Lists;
      const steps = execute(random.chance(0.6) ? pick(random, states) : latest, planned).results.map(
        (step) => {
          if (step.kind === 'append' || !random.chance(0.05)) return step;
          const { list } = step;
          return {
            ...step,
            list: pick(random, [list.slice(1), list.slice(0, -1), list.toReversed(), [...list, '1.1']]),
          };
        },
      );
      const outcome = random.chance(0.7) ? 'committed' : pick(random, ['unknown', 'not-applied'] as const);
      if (random.chance({ committed: 0.95, unknown: 0.5, 'not-applied': 0.1 }[outcome]))
        states.push(execute(latest, planned).after);
      const point = random.chance(0.1) ? random.below(6) : at;
      return {
        client: `c${at}`,
        invokedAt: point - random.below(3),
        respondedAt: point + random.below(3),
        outcome,
        steps,
      };
    });
  }

  test('gives the same verdict on 5,000 seeded histories', () => {
    let accepted = 0;
    for (let seed = 1; seed <= 5000; seed++) {
      const history = randomHistory(new Prng(seed));
      const isValid = hasSerialOrder(history, {});
      expect(failureOf(history) === undefined, `seed ${seed}`).toBe(isValid);
      if (isValid) accepted++;
    }
    expect(accepted).toBeGreaterThan(1000);
    expect(accepted).toBeLessThan(4000);
  });
});
