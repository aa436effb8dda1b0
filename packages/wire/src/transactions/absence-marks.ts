import { EMPTY_BYTES, equalBytes, keyAfter } from '@flotilla/base';
import { type Read, ReadKind } from '../data/reads.ts';
import { CheckKind, type TransactionCheck } from './transactions.ts';

/**
 * An absent key has no version. Its leader therefore issues a mark, which it honours until it admits a write of the key.
 * The request and the check use values that have no other meaning, so apply and the stores of 0.8.0 see only an ordinary
 * scan and the check that the key is absent.
 */

type RangeCheck = Extract<TransactionCheck, { kind: typeof CheckKind.range }>;

/** The fields of the read that asks for a mark: a scan of the empty range at the key. The index of its stamp is the mark. */
export function markRequest(key: Uint8Array): Partial<Omit<Read, 'reportsLocks' | 'validation'>> & {
  readonly wantsStamp: true;
} {
  const range = { key, hasEnd: true, to: key };
  return { kind: ReadKind.scanKeys, ...range, limit: 1, otherShards: EMPTY_BYTES, wantsStamp: true };
}

export function isMarkRequest({ wantsStamp, key, hasEnd, to }: Read): boolean {
  return wantsStamp === true && hasEnd && equalBytes(key, to);
}

/** The check that a key has been absent since its mark was issued. Apply ignores the version of a range without records. */
export function markCheck(key: Uint8Array, mark: number): RangeCheck {
  return { kind: CheckKind.range, key, to: keyAfter(key), count: 0, version: mark };
}

/** Returns 0 for any other check. */
export function markOf(check: TransactionCheck): number {
  if (check.kind !== CheckKind.range || check.count > 0) return 0;
  return check.to.length === check.key.length + 1 ? check.version : 0;
}

/** Makes the decoded check of a mark fail, in the bytes of its command. It sets the count, which follows `to`, above any limit. */
export function failMarkCheck(check: TransactionCheck): void {
  const { to } = check as RangeCheck;
  new Uint8Array(to.buffer, to.byteOffset + to.length, 2).fill(0xff);
}
