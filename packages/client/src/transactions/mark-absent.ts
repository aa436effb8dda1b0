import { CheckKind, Status } from '@flotilla/wire';
import { markRequest } from '@flotilla/wire/internal/absence-marks';
import type { Scope } from '../calls/scope.ts';
import { ReadMany } from '../core/atomic-reads/read-many.ts';
import { newPriority } from '../core/index.ts';
import type { ConflictError } from '../errors.ts';
import { runToEnd } from '../promise-operations.ts';
import type { Bytes } from '../values.ts';
import type { TransactionBuffer } from './buffer.ts';
import { commit } from './commit.ts';
import { checkLimits } from './limits.ts';
import type { Tx } from './types.ts';

/** Keys that were absent at one time, with the marks that their leaders have issued. */
export interface Absence {
  /** Lets a transaction see the keys as absent. Its commit throws `ConflictError` unless nobody has written them since. */
  assumeIn(tx: Tx): void;
  isRefutedBy(error: ConflictError): boolean;
}

/** Returns undefined if one of the keys exists, or its shard has just moved. */
export async function markAbsent(scope: Scope, names: readonly Bytes[]): Promise<Absence | undefined> {
  const { core } = scope;
  const keys = names.map((name) => scope.keys.stored(name));
  const checks = keys.map((key) => ({ kind: CheckKind.version, key, version: 0 }));
  const request = { checks, writes: [], priority: newPriority(core) };
  checkLimits(request);
  const { reads } = await runToEnd(
    undefined,
    (done) => new ReadMany(core, keys.map(markRequest), core.deadlineMs(undefined), done),
  );
  const marks: number[] = [];
  for (const { result } of reads) {
    if (result?.status !== Status.page || result.stamp === undefined) return undefined;
    // A store of 0.8.0 answers with its applied index, which may be 0.
    marks.push(Math.max(1, result.stamp.index));
  }
  // Unlike a read, a commit follows the writes that the leaders had admitted before the marks.
  if ((await commit(scope, request, {})) !== undefined) return undefined;
  return absenceOf(keys, marks);
}

function absenceOf(keys: readonly Uint8Array[], marks: readonly number[]): Absence {
  return {
    assumeIn(tx) {
      for (const [at, key] of keys.entries())
        (tx as TransactionBuffer).assumeAbsent(key, marks[at] as number);
    },
    isRefutedBy: ({ expected }) => marks.includes(expected as number),
  };
}
