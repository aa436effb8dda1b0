import { resultOf, type Task, utf8Decode, utf8Encode } from '@flotilla/base';
import {
  AtomicGetMany,
  AtomicScan,
  type ClientCore,
  type ClientFailure,
  prefixRange,
} from '@flotilla/client/core';
import { ReadLevel, Status } from '@flotilla/wire';

/** The reads of several keys that must return the state of one instant. */

export interface Found {
  readonly key: string;
  readonly value: string;
  readonly version: number;
  readonly createVersion: number;
}

export interface AtomicResult {
  readonly failure: ClientFailure | undefined;
  /** The present keys. */
  readonly records: readonly Found[];
}

export function* getManyAtomically(
  core: ClientCore,
  keys: readonly string[],
  timeoutMs: number,
): Task<AtomicResult> {
  const { failure, results } = yield* resultOf<AtomicGetMany>((done) => {
    const read = new AtomicGetMany(core, keys.map(utf8Encode), timeoutMs, () => done(read));
    read.start();
  });
  const records = keys.flatMap((key, at) => {
    const result = results[at];
    return result?.status === Status.record ? [{ ...result, key, value: utf8Decode(result.value) }] : [];
  });
  return { failure, records };
}

export function* scanAtomically(
  core: ClientCore,
  prefix: string,
  options: { readonly reverse: boolean; readonly limit: number; readonly timeoutMs: number },
): Task<AtomicResult> {
  const range = prefixRange(utf8Encode(prefix));
  const cursor = new AtomicScan(core, range, { level: ReadLevel.linearizable, maxAgeMs: 0, ...options });
  const records: Found[] = [];
  while (!cursor.isDone) {
    const record = cursor.take();
    if (record === undefined) yield* resultOf((done) => cursor.fill(done));
    else records.push({ ...record, key: utf8Decode(record.key), value: utf8Decode(record.value) });
  }
  return { failure: cursor.failure, records };
}
