import { UsageError } from '@flotilla/base';
import { messageOf } from '../errors.ts';
import type { Versioning } from './program.ts';

/** The errors for code that does not fit the stored state. Each is thrown before anything is written. */

class IncompatibleCodeError extends UsageError {}

/** Throws if the machine has declared that it no longer implements the version. */
export function checkImplemented({ oldestApplyVersion = 1 }: Versioning, version: number): void {
  if (version >= oldestApplyVersion) return;
  throw new IncompatibleCodeError(
    `the state needs version ${version} of apply, but oldestApplyVersion is ${oldestApplyVersion}. The data is ` +
      `unchanged: use a release of the application that implements version ${version}. Then upgrade all nodes one ` +
      `release at a time, until their status shows applyVersion ${oldestApplyVersion} and no warning about snapshots`,
    { applyVersion: version, oldestApplyVersion },
  );
}

export function changedReplay(index: number, version: number): UsageError {
  return new IncompatibleCodeError(
    `this code would change the acknowledged state as of command ${index}. The data is unchanged: return to the ` +
      `former code, or keep the behaviour of version ${version} in apply, snapshot and restore, and make the change ` +
      'in a higher applyVersion. If the former code was wrong, was not deterministic or changed the state in a query, ' +
      `in validate or in restore, rebuild the node from a correct one, or accept the changed state with the option acceptReplayAt: ${index}`,
    { index },
  );
}

export function restoreFailure(cause: unknown): UsageError {
  if (cause instanceof IncompatibleCodeError) return cause;
  const advice = 'correct initial, restore or apply, and open the node again';
  return new UsageError(`the state could not be restored (${messageOf(cause)}): ${advice}`, {}, { cause });
}
