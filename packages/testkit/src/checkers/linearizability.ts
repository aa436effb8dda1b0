import { CheckFailure } from './failure.ts';
import {
  byKey,
  formatOperation,
  isUnknown,
  mayChange,
  type Operation,
  type ScanObservation,
} from './history.ts';
import { type Item, longestSeen, prepare } from './items.ts';
import { EMPTY_REGISTER, formatRegister, type RegisterState, stateKey, step } from './register-model.ts';

/**
 * Checks linearizability (Herlihy and Wing): whether each operation can take effect between its invocation
 * and its response so that a single register produces the recorded results. Uses the Wing and Gong search
 * with Lowe's just-in-time linearization: an operation is linearized only when a response requires it, and
 * equal search nodes are visited once. A node is a register state and the set of linearized operations. Each
 * key is checked separately.
 *
 * Writes with an unknown outcome stay pending and are optional. Two rules limit their cost. Of two nodes with
 * the same state, the one that used a subset of these writes dominates the other. If values are unique, a
 * write is either observed, which bounds its linearization point, or unobserved and can be dropped.
 *
 * At a quiescent point, where no response is outstanding, the preceding history reduces to a set of possible
 * states. Failure reports start there.
 */

export interface LinearizabilityOptions {
  /** No written or appended value is a substring of another on the same key. */
  readonly uniqueValues: boolean;
  /** Maximum number of live search nodes. Exceeding it fails the check as "too large". */
  readonly situationsMax?: number;
}

const SEARCH_NODES_MAX = 20_000;
const SLOTS_MAX = 31;

interface SearchNode {
  readonly state: RegisterState;
  /** One bit per pending operation, set once it is linearized. */
  readonly placed: number;
}

type SearchNodes = Map<string, SearchNode>;

interface SearchFailure {
  readonly kind: 'contradiction' | 'too large';
  readonly item: Item;
  /** Possible states just before the response that cannot be linearized. */
  readonly states: readonly RegisterState[];
  /** Position of the last quiescent point. */
  readonly windowFrom: number;
  readonly windowStates: readonly RegisterState[];
}

/** Throws {@link CheckFailure} unless every key is linearizable. */
export function checkLinearizability(
  operations: readonly Operation[],
  scans: readonly ScanObservation[],
  options: LinearizabilityOptions,
): void {
  for (const [key, list] of byKey(operations, scans)) checkKey(key, list, options);
}

/** One key; `operations` in order of invocation. */
export function checkKey(
  key: string,
  operations: readonly Operation[],
  options: LinearizabilityOptions,
): void {
  const failure = search(operations, options);
  if (failure === undefined) return;
  if (failure.kind === 'too large') {
    throw new CheckFailure(
      'linearizability',
      `key ${key}: the history is too large to decide around position ${failure.windowFrom}`,
      describeFailure(failure, operations),
    );
  }
  const { history, failure: smallest } = shrink(operations, failure, options);
  throw new CheckFailure(
    'linearizability',
    `key ${key}: no order of the operations explains "${formatOperation(smallest.item.operation)}"`,
    describeFailure(smallest, history),
    smallest.item.operation.respondedMs,
  );
}

function search(
  operations: readonly Operation[],
  options: LinearizabilityOptions,
): SearchFailure | undefined {
  const items = prepare(operations, options.uniqueValues);
  const longest = longestSeen(items);
  const calls = items.toSorted((left, right) => left.operation.invokedAt - right.operation.invokedAt);
  const answers = items
    .filter((item) => item.until !== Number.POSITIVE_INFINITY)
    .sort((left, right) => left.until - right.until);
  const open: Item[] = [];
  let used = 0;
  let situations: SearchNodes = new Map([[stateKey(EMPTY_REGISTER), { state: EMPTY_REGISTER, placed: 0 }]]);
  let outstanding = 0;
  let windowFrom = 0;
  let window = situations;
  let nextCall = 0;
  for (const answer of answers) {
    for (; nextCall < calls.length; nextCall++) {
      const item = calls[nextCall] as Item;
      if (item.operation.invokedAt > answer.until) break;
      if (outstanding === 0) {
        windowFrom = item.operation.invokedAt;
        window = situations;
      }
      if (open.length === SLOTS_MAX) return searchFailure('too large', item, situations, windowFrom, window);
      item.slot = 31 - Math.clz32(~used & -~used);
      used |= bit(item.slot);
      open.push(item);
      if (item.until !== Number.POSITIVE_INFINITY) outstanding++;
      situations = enter(situations, open, item);
    }
    const before = situations;
    const after = explain(situations, open, answer, longest, options.situationsMax ?? SEARCH_NODES_MAX);
    if (after === undefined || after.size === 0) {
      const kind = after === undefined ? 'too large' : 'contradiction';
      return searchFailure(kind, answer, before, windowFrom, window);
    }
    open.splice(open.indexOf(answer), 1);
    used &= ~bit(answer.slot);
    outstanding--;
    situations = prune(after, open);
  }
  return undefined;
}

function searchFailure(
  kind: SearchFailure['kind'],
  item: Item,
  before: SearchNodes,
  windowFrom: number,
  window: SearchNodes,
): SearchFailure {
  return { kind, item, states: statesOf(before), windowFrom, windowStates: statesOf(window) };
}

function keyOf(situation: SearchNode): string {
  return `${situation.placed}|${stateKey(situation.state)}`;
}

function bit(slot: number): number {
  return 1 << slot;
}

/** Whether the operation is valid and read-only in this state, so that it can be linearized immediately. */
function isReadHere(state: RegisterState, item: Item): boolean {
  const { outcome } = item;
  const { call } = item.operation;
  if (call.kind !== 'get' && outcome.kind !== 'conflict') return false;
  return step(state, call, outcome) === state;
}

function settle(situation: SearchNode, open: readonly Item[]): SearchNode {
  let { placed } = situation;
  for (const item of open) {
    if ((placed & bit(item.slot)) !== 0) continue;
    if (isReadHere(situation.state, item)) placed |= bit(item.slot);
  }
  return placed === situation.placed ? situation : { state: situation.state, placed };
}

/**
 * Whether a state can lead to no linearization. Versions only increase, so a state is a dead end once it has passed
 * the version of an operation that must still be linearized. Without this test, concurrent appends would be tried in
 * every order.
 */
function isDeadEnd(state: RegisterState, placed: number, open: readonly Item[]): boolean {
  for (const item of open) {
    const { outcome } = item;
    if ((placed & bit(item.slot)) !== 0 || item.until === Number.POSITIVE_INFINITY) continue;
    if (outcome.kind !== 'ok' && outcome.kind !== 'found' && outcome.kind !== 'conflict') continue;
    const { version = 0 } = outcome;
    if (version === 0) continue;
    if (version < state.version) return true;
    const isStillTrue = outcome.kind !== 'ok' && state.exact;
    if (version === state.version && !isStillTrue) return true;
  }
  return false;
}

function enter(situations: SearchNodes, open: readonly Item[], item: Item): SearchNodes {
  const { call, outcome } = item.operation;
  if (call.kind !== 'get' && outcome.kind !== 'conflict') return situations;
  let next: SearchNodes | undefined;
  for (const situation of situations.values()) {
    if (!isReadHere(situation.state, item)) continue;
    next = new Map();
    break;
  }
  if (next === undefined) return situations;
  for (const situation of situations.values()) {
    const settled = settle(situation, open);
    next.set(keyOf(settled), settled);
  }
  return next;
}

/** Returns all nodes in which the response is linearized, or undefined if there are too many. */
function explain(
  situations: SearchNodes,
  open: readonly Item[],
  answer: Item,
  longest: string | undefined,
  situationsMax: number,
): SearchNodes | undefined {
  const after: SearchNodes = new Map();
  const seen = new Set<string>(situations.keys());
  const stack = [...situations.values()];
  const own = bit(answer.slot);
  for (let situation = stack.pop(); situation !== undefined; situation = stack.pop()) {
    if ((situation.placed & own) !== 0) {
      const done = { state: situation.state, placed: situation.placed & ~own };
      after.set(keyOf(done), done);
      continue;
    }
    for (const item of open) {
      if ((situation.placed & bit(item.slot)) !== 0) continue;
      if (hasEarlierDuplicate(item, open, situation.placed)) continue;
      const state = step(situation.state, item.operation.call, item.outcome);
      if (state === undefined || isDeadEnd(state, situation.placed | bit(item.slot), open)) continue;
      if (longest !== undefined && !isPrefixCompatible(state.value ?? '', longest)) continue;
      const next = settle({ state, placed: situation.placed | bit(item.slot) }, open);
      const key = keyOf(next);
      if (seen.has(key)) continue;
      seen.add(key);
      if (seen.size > situationsMax) return undefined;
      stack.push(next);
    }
  }
  return after;
}

/**
 * Whether an identical open write has a lower slot. Identical writes with unknown outcomes are interchangeable, so
 * the lowest slot is tried first.
 */
function hasEarlierDuplicate(item: Item, open: readonly Item[], placed: number): boolean {
  if (item.until !== Number.POSITIVE_INFINITY) return false;
  for (const other of open) {
    if (other.slot >= item.slot) continue;
    if (other.until !== Number.POSITIVE_INFINITY || (placed & bit(other.slot)) !== 0) continue;
    if (sameCall(other, item)) return true;
  }
  return false;
}

function sameCall(left: Item, right: Item): boolean {
  const a = left.operation.call;
  const b = right.operation.call;
  if (a.kind === 'delete')
    return b.kind === 'delete' && a.condition === undefined && b.condition === undefined;
  if (a.kind !== 'increment' || b.kind !== 'increment') return false;
  return a.delta === b.delta && a.condition === undefined && b.condition === undefined;
}

function isPrefixCompatible(value: string, longest: string): boolean {
  return value.length <= longest.length ? longest.startsWith(value) : value.startsWith(longest);
}

/** Drops nodes dominated by another node with the same state that used fewer optional writes. */
function prune(situations: SearchNodes, open: readonly Item[]): SearchNodes {
  let optional = 0;
  for (const item of open) {
    if (item.until === Number.POSITIVE_INFINITY) optional |= bit(item.slot);
  }
  if (optional === 0 || situations.size < 2) return situations;
  const byState = new Map<string, SearchNode[]>();
  for (const situation of situations.values()) {
    const { value, exact, version } = situation.state;
    const key = `${situation.placed & ~optional}|${exact ? version : ''}|${value === undefined ? '' : `'${value}`}`;
    byState.getOrInsert(key, []).push(situation);
  }
  const kept: SearchNodes = new Map();
  for (const same of byState.values()) {
    for (const situation of same) {
      const used = situation.placed & optional;
      const beaten = same.some((other) => {
        const theirs = other.placed & optional;
        // A smaller lower bound on the version allows more continuations.
        if ((theirs & used) !== theirs || other.state.version > situation.state.version) return false;
        return theirs !== used || other.state.version < situation.state.version;
      });
      if (!beaten) kept.set(keyOf(situation), situation);
    }
  }
  return kept;
}

function statesOf(situations: SearchNodes): readonly RegisterState[] {
  const states = new Map<string, RegisterState>();
  for (const { state } of situations.values()) states.set(stateKey(state), state);
  return [...states.values()];
}

/**
 * Minimizes a failing history. Removing a read-only operation cannot invalidate a valid history, so each one
 * that the violation does not depend on is dropped.
 */
function shrink(
  operations: readonly Operation[],
  first: SearchFailure,
  options: LinearizabilityOptions,
): { readonly history: readonly Operation[]; readonly failure: SearchFailure } {
  let history = operations.filter((operation) => operation.invokedAt <= first.item.until);
  let failure = first;
  for (const operation of history.toReversed()) {
    if (mayChange(operation) || history.length > 2_000) continue;
    const without = history.filter((other) => other !== operation);
    const found = search(without, options);
    if (found?.kind !== 'contradiction') continue;
    history = without;
    failure = found;
  }
  return { history, failure };
}

/** A write that may have left the key in this state. */
function writerOf(
  { value, version, exact }: RegisterState,
  operations: readonly Operation[],
): Operation | undefined {
  return operations.findLast(({ call, outcome }) => {
    if (call.kind === 'get' || call.kind === 'increment' || outcome.kind === 'conflict') return false;
    const known = 'version' in outcome ? outcome.version : undefined;
    if (exact && known !== undefined && known !== version) return false;
    if (call.kind === 'delete') return value === undefined && version > 0;
    return value?.endsWith(call.value) === true;
  });
}

function describeFailure(failure: SearchFailure, operations: readonly Operation[]): string[] {
  const someStates = (states: readonly RegisterState[]): string[] => {
    const words = states.slice(0, 5).map((state) => {
      const writer = writerOf(state, operations);
      return `  ${formatRegister(state)}${writer === undefined ? '' : `, by ${formatOperation(writer)}`}`;
    });
    return states.length > 5 ? [...words, `  and ${states.length - 5} more`] : words;
  };
  const until = failure.item.until;
  const open = (operation: Operation): boolean =>
    operation.invokedAt < failure.windowFrom && isUnknown(operation) && mayChange(operation);
  return [
    'at the last moment with no answer outstanding the key may have been:',
    ...someStates(failure.windowStates),
    ...operations.filter(open).map((operation) => `still open: ${formatOperation(operation)}`),
    'then:',
    ...operations
      .filter((operation) => operation.invokedAt >= failure.windowFrom && operation.invokedAt <= until)
      .map((operation) => `  ${formatOperation(operation)}`),
    'just before the inconsistent response, the key may have been:',
    ...someStates(failure.states),
  ];
}
