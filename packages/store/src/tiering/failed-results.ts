import type { Writer } from '@flotilla/base';
import { writeNotReady, writeRefused } from '@flotilla/wire';
import type { ColdFailure } from './value-cache.ts';

/** The range of a result in a reply, and why it lacks a cold value. */
export interface FailedResult {
  readonly from: number;
  readonly to: number;
  readonly failure: ColdFailure;
}

/** Replaces results, which must ascend, by statuses that every client understands. */
export function replaceResults(out: Writer, failed: readonly FailedResult[]): void {
  const begin = failed[0]?.from;
  if (begin === undefined) return;
  const former = out.bytes.slice(begin, out.length);
  out.length = begin;
  for (const [at, { to, failure }] of failed.entries()) {
    if (failure.kind === 'lost') writeRefused(out, failure.why);
    else writeNotReady(out, failure.kind === 'fetching' ? 'fetching' : 'recalling');
    out.raw(former.subarray(to - begin, (failed[at + 1]?.from ?? begin + former.length) - begin));
  }
}
