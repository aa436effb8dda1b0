import { type Call, isUnknown, mayChange, type Operation, type Outcome } from './history.ts';

/** An operation prepared for the linearizability search. */
export interface Item {
  readonly operation: Operation;
  /** Position of the response; infinite if the operation need not have taken effect. */
  until: number;
  /** The reported outcome, or one inferred from another operation's response. */
  outcome: Outcome;
  slot: number;
}

/**
 * Drops operations that did not or need not take effect, and finds the latest linearization point of the
 * rest.
 */
export function prepare(operations: readonly Operation[], uniqueValues: boolean): Item[] {
  const relevant = operations.filter(
    (operation) =>
      operation.outcome.kind !== 'not-applied' && (mayChange(operation) || !isUnknown(operation)),
  );
  const items: Item[] = relevant.map((operation) => ({
    operation,
    until: isUnknown(operation) ? Number.POSITIVE_INFINITY : (operation.respondedAt as number),
    outcome: operation.outcome,
    slot: -1,
  }));
  if (!uniqueValues) return items;
  const unseen = (item: Item): boolean => item.until === Number.POSITIVE_INFINITY;
  const open = items.filter(unseen);
  if (open.length === 0) return items;
  const happened = items.filter((item) => !unseen(item));
  // The list grows during iteration: an observed unknown write may prove that another one took effect.
  for (const witness of happened) {
    for (const item of open) {
      if (witness.until < item.operation.invokedAt || !unseen(item)) continue;
      if (!sees(witness.operation, item.operation.call)) continue;
      item.until = witness.until;
      happened.push(item);
    }
  }
  for (const item of open) {
    for (const witness of happened) {
      if (witness.until < item.operation.invokedAt || witness.until >= item.until) continue;
      if (sees(witness.operation, item.operation.call)) item.until = witness.until;
    }
    const version = versionSeen(item.operation.call, happened);
    if (version !== undefined) item.outcome = { kind: 'ok', version };
  }
  if (dependsOnUnseen(happened)) return items;
  return items.filter(
    (item) =>
      !unseen(item) || item.operation.call.kind === 'delete' || item.operation.call.kind === 'increment',
  );
}

/** Whether this operation, which took effect, observed the value of `write`. */
function sees({ call, outcome }: Operation, write: Call): boolean {
  if (write.kind !== 'put' && write.kind !== 'append') return false;
  if (call.kind === 'get') return outcome.kind === 'found' && outcome.value.includes(write.value);
  if (outcome.kind === 'conflict' || call.condition?.kind !== 'value') return false;
  return call.condition.value.includes(write.value);
}

/** Infers the version of a write from a read whose value ends with the written value. */
function versionSeen(write: Call, happened: readonly Item[]): number | undefined {
  if (write.kind !== 'put' && write.kind !== 'append') return undefined;
  for (const { operation } of happened) {
    const { outcome } = operation;
    if (outcome.kind !== 'found' || outcome.version === undefined) continue;
    const isLast = write.kind === 'put' ? outcome.value === write.value : outcome.value.endsWith(write.value);
    if (isLast) return outcome.version;
  }
  return undefined;
}

/**
 * Whether a response depends on a write without revealing its value: through presence, or a version of
 * unknown origin.
 */
function dependsOnUnseen(happened: readonly Item[]): boolean {
  const versions = new Set<number>([0]);
  for (const { outcome } of happened.map((item) => item.operation)) {
    if ((outcome.kind === 'ok' || outcome.kind === 'found') && outcome.version !== undefined) {
      versions.add(outcome.version);
    }
  }
  return happened.some(({ operation: { call, outcome } }) => {
    if (call.kind === 'get') return false;
    if (outcome.kind === 'conflict') return outcome.version === undefined || !versions.has(outcome.version);
    if (call.condition?.kind === 'present') return true;
    if (call.kind === 'delete' && outcome.kind === 'ok' && outcome.version !== 0) return true;
    return call.condition?.kind === 'version' && !versions.has(call.condition.version);
  });
}

/**
 * Returns the longest value read from an append-only key, or undefined for other keys. Every value of the key
 * is a prefix or an extension of it.
 */
export function longestSeen(items: readonly Item[]): string | undefined {
  let longest: string | undefined;
  for (const { operation } of items) {
    const { call, outcome } = operation;
    if (call.kind !== 'get' && call.kind !== 'append' && mayChange(operation)) return undefined;
    if (outcome.kind !== 'found') continue;
    if (longest === undefined || outcome.value.length > longest.length) longest = outcome.value;
  }
  return longest;
}
