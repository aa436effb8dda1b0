import { binaryText, groupBy } from '@flotilla/base';
import { addWithin } from '../data/decimal.ts';
import { Status, TransactionFailure } from '../data/results.ts';
import { limits } from '../limits.ts';
import { CheckKind, hasUpdates, type Part, type TransactionWrite } from './transactions.ts';

/** A write that cannot be applied to the value before it. */
export interface FailedUpdate {
  readonly reason: TransactionFailure;
  readonly write: TransactionWrite;
}

const ZERO_TEXT = Uint8Array.of(0x30);

const failureOf = {
  [Status.notANumber]: TransactionFailure.notANumber,
  [Status.overflow]: TransactionFailure.overflow,
  [Status.outOfRange]: TransactionFailure.outOfRange,
} as const;

/**
 * Returns the put or delete that has the effect of all the writes of one key, in order. `stored` is the key's value
 * before them, or undefined if it is absent.
 */
export function foldWrites(
  key: Uint8Array,
  stored: Uint8Array | undefined,
  writes: readonly TransactionWrite[],
): TransactionWrite | FailedUpdate {
  /** Joined only when needed, so that many appends take linear time. */
  let pieces = stored && [stored];
  let length = stored?.length ?? 0;
  let ttl: TransactionWrite['ttl'] = stored === undefined ? 0 : 'keep';
  let alignTo: number | undefined;
  for (const write of writes) {
    let { value } = write;
    if (write.ttl !== 'keep' && (write.isTtlInitial !== true || pieces === undefined))
      ({ ttl, alignTo } = write);
    if (value !== undefined && write.update === 'append') {
      length += value.length;
      if (length > limits.valueBytes) return { reason: TransactionFailure.valueTooLarge, write };
      pieces ??= [];
      pieces.push(value);
      continue;
    }
    if (value !== undefined && write.update === 'increment') {
      const sum = addWithin(pieces === undefined ? ZERO_TEXT : join(pieces, length), value);
      if (typeof sum === 'number') return { reason: failureOf[sum], write };
      value = sum;
    }
    pieces = value && [value];
    length = value?.length ?? 0;
  }
  return { key, value: pieces && join(pieces, length), ttl, ...(alignTo === undefined ? {} : { alignTo }) };
}

/** Returns the writes, by key, of the keys that a part only increments: it neither checks them nor replaces their TTLs. */
export function commutingIncrements({
  checks,
  writes,
}: Part): ReadonlyMap<string, readonly TransactionWrite[]> {
  if (!hasUpdates(writes)) return new Map();
  const byKey = groupBy(writes, ({ key }) => binaryText(key));
  const commutes = ({ update, ttl, isTtlInitial }: TransactionWrite): boolean =>
    update === 'increment' && (ttl === 'keep' || isTtlInitial === true);
  for (const [name, ofKey] of byKey) if (!ofKey.every(commutes)) byKey.delete(name);
  for (const { kind, key } of checks) if (kind !== CheckKind.range) byKey.delete(binaryText(key));
  return byKey;
}

/** Concatenates the pieces. It always copies, because a piece may be a view of the store. */
function join(pieces: readonly Uint8Array[], length: number): Uint8Array {
  const whole = new Uint8Array(length);
  let at = 0;
  for (const piece of pieces) {
    whole.set(piece, at);
    at += piece.length;
  }
  return whole;
}
