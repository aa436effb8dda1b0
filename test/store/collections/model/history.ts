import { isDeepStrictEqual } from 'node:util';
import { PERMANENT } from './application.ts';
import type { Step, Table } from './steps.ts';

/** Searches for an order of concurrent calls that respects real time, and in which a table returns the same results. */

export type Outcome = { readonly results: readonly unknown[] } | { readonly duplicate: string } | 'unknown';

/** A single call or a transaction. One with an unknown outcome may take effect at any time after its start, or never. */
export interface Call {
  readonly steps: readonly Pick<Step, 'text' | 'apply'>[];
  readonly start: number;
  readonly end: number;
  readonly outcome: Outcome;
}

const STATES_MAX = 200_000;

/** Whether `bySlug` refuses a duplicate depends on its state, which the audits of the keys check. */
function after({ steps, outcome }: Call, before: Table): Table | undefined {
  const table = before.copy();
  const results = steps.map((step) => step.apply(table));
  if (outcome !== 'unknown' && 'duplicate' in outcome)
    return table.violated.has(outcome.duplicate) ? before : undefined;
  if (table.violated.has('primary') || table.violated.has(PERMANENT)) return undefined;
  return outcome === 'unknown' || isDeepStrictEqual(results, outcome.results) ? table : undefined;
}

/** Sums a hash of each record, so that their order does not matter. */
function digestOf(table: Table, hashes: WeakMap<object, number>): number {
  const hashOf = (row: object): number => {
    let hash = 0;
    for (const character of JSON.stringify(row))
      hash = (hash * 131 + character.charCodeAt(0)) % 1_099_511_627_689;
    return hash ** 2 % 1_099_511_627_689;
  };
  return table.rows.reduce((sum, row) => sum + hashes.getOrInsertComputed(row, hashOf), 0);
}

function describe(call: Call, before: Table): string {
  const table = before.copy();
  return [
    `${call.start} to ${call.end}: ${call.steps.map(({ text }) => text).join('; ')}`,
    `  returned ${JSON.stringify(call.outcome)}`,
    `  expected ${JSON.stringify({ results: call.steps.map((step) => step.apply(table)), violated: [...table.violated] })}`,
  ].join('\n');
}

/** Throws if there is no such order. Returns how many calls with an unknown outcome take effect in the one that it found. */
export function checkHistory(initial: Table, calls: readonly Call[]): number {
  const known = calls.filter(({ outcome }) => outcome !== 'unknown').sort((a, b) => a.end - b.end);
  const visited = new Set<string>();
  const hashes = new WeakMap<object, number>();
  let furthest = { left: known, table: initial };
  const search = (left: Call[], unknown: Call[], table: Table): Call[] | undefined => {
    const [first] = left;
    if (first === undefined) return unknown;
    if (left.length < furthest.left.length) furthest = { left, table };
    const ready = [...left, ...unknown].filter(({ start }) => start < first.end);
    const digest = digestOf(table, hashes);
    const state = `${first.end} ${ready.map(({ start }) => start)} ${digest}`;
    if (visited.has(state) || visited.size > STATES_MAX) return undefined;
    visited.add(state);
    for (const call of ready) {
      const next = after(call, table);
      if (next === undefined) continue;
      const isRead = digestOf(next, hashes) === digest;
      if (isRead && call.outcome === 'unknown') continue;
      const isOther = (other: Call): boolean => other !== call;
      const unused = search(left.filter(isOther), unknown.filter(isOther), next);
      if (unused !== undefined) return unused;
    }
    return undefined;
  };
  const unknown = calls.filter(({ outcome }) => outcome === 'unknown');
  const unused = search(known, unknown, initial);
  if (unused !== undefined) return unknown.length - unused.length;
  const { left, table } = furthest;
  const stuck = left.filter(({ start }) => start < (left[0] as Call).end);
  throw new Error(
    `none of ${visited.size} orders of the calls explains these:\n${stuck.map((call) => describe(call, table)).join('\n')}`,
  );
}
