import { quote } from '@flotilla/base';
import { CheckKind, type IncrementResults, ReadKind, ReadLevel } from '@flotilla/wire';
import { markOf } from '@flotilla/wire/internal/absence-marks';
import type { Scope } from '../calls/scope.ts';
import {
  type Conflict,
  checksToReread,
  GetMany,
  TransactionCommit,
  type TransactionRequest,
} from '../core/index.ts';
import { versionIn } from '../core/operations/get-many.ts';
import { Deadline } from '../core/retry/deadline.ts';
import { ConflictError } from '../errors.ts';
import { type CallOptions, runToEnd } from '../promise-operations.ts';
import { updateError } from '../update-errors.ts';
import { textOf } from '../values.ts';
import { checkLimits } from './limits.ts';

/** Commits a transaction, or returns the check that did not hold. A commit adds the results of its increments to `results`. */
export async function commit(
  scope: Scope,
  request: TransactionRequest,
  options: CallOptions,
  results?: IncrementResults,
): Promise<Conflict | undefined> {
  const { core } = scope;
  checkLimits(request);
  const deadline = new Deadline(core, core.deadlineMs(options.timeout), scope.waitsForTransfers);
  const {
    conflict,
    failedUpdate,
    results: returned,
  } = await runToEnd(options.signal, (done) => new TransactionCommit(core, request, deadline, done));
  for (const [write, value] of returned) results?.set(write, value);
  if (failedUpdate === undefined) return conflict;
  // A check in another group may have failed too. It takes precedence: the update may stem from a stale read.
  const timeout = Math.max(1, Math.ceil(deadline.atMs - core.ports.clock.monoMs()));
  const stale = await commit(scope, { ...request, writes: [] }, { ...options, timeout });
  if (stale !== undefined) return stale;
  const { reason, write, current } = failedUpdate;
  throw updateError(reason, textOf(scope.keys.visible(write.key)), write.value as Uint8Array, current);
}

/** Validates the reads of a transaction that has no writes. */
export async function validate(
  scope: Scope,
  request: TransactionRequest,
  options: CallOptions,
): Promise<Conflict | undefined> {
  const { core } = scope;
  const present = checksToReread(request.checks);
  if (present === undefined) return commit(scope, { ...request, hasOnlyReads: true }, options);
  if (present.length === 0) return undefined;
  const keys = present.map(({ key }) => key);
  const choice = { level: ReadLevel.linearizable, maxAgeMs: 0 };
  const { results } = await runToEnd(
    options.signal,
    (done) => new GetMany(core, keys, choice, core.deadlineMs(options.timeout), done, ReadKind.peek),
  );
  const versions = results.map(versionIn);
  const at = present.findIndex(({ version }, index) => version !== versions[index]);
  const check = present[at];
  return check && { check, version: versions[at] as number };
}

export function conflictError({ keys }: Scope, { check, version }: Conflict): ConflictError {
  const key = keys.nameOf(check.key);
  switch (check.kind) {
    case CheckKind.version:
      return new ConflictError(key, check.version, version);
    case CheckKind.value:
      return new ConflictError(key, 'value', version);
    case CheckKind.createVersion:
      if (check.version === 0) return new ConflictError(key, 0, version);
      return new ConflictError(
        key,
        check.version,
        version,
        `${quote(key)} is no longer the record created at version ${check.version}: if it is a lease, it was lost${version === 0 ? ', or its check was cloned and used in another namespace or view' : ''}`,
      );
    case CheckKind.range:
      return new ConflictError(
        key,
        markOf(check) || 'value',
        0,
        'a range that the transaction scanned has changed: run the transaction again',
      );
  }
}
