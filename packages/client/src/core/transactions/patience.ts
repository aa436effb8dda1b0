import { partBytes, transactionLimits } from '@flotilla/wire';
import type { TransactionRequest } from './parts.ts';

/** Chooses how long the leaders keep the locks of an attempt. The rest of its data must arrive within that time. */

/** 1.6 Mbit/s. */
const SLOW_BYTES_PER_MS = 200;

const { patienceMin, patienceMax, slowPatienceMax } = transactionLimits;

export function patienceForSize({ checks, writes }: TransactionRequest, hasSeenCongestion: boolean): number {
  const transferMs = Math.ceil(partBytes({ shard: 0, checks, writes }) / SLOW_BYTES_PER_MS);
  return Math.min(Math.max(transferMs, patienceMin), hasSeenCongestion ? slowPatienceMax : patienceMax);
}

/** Follows an attempt that has outlasted its patience. */
export function longerPatience(patienceMs: number, attemptMs: number, wasCongested: boolean): number {
  return wasCongested
    ? Math.min(Math.ceil(2 * attemptMs), slowPatienceMax)
    : Math.min(2 * patienceMs, patienceMax);
}
