import {
  CorruptionError,
  checkNoSurplus,
  checkOptions,
  FlotillaError,
  REBUILD_ADVICE,
  UsageError,
} from '@flotilla/base';
import type {
  MapMachine,
  MemoryMachine,
  NodeOptions,
  VersionedMapMachine,
  VersionedMemoryMachine,
} from '../api.ts';
import { withFileRemedy } from '../backup/errors.ts';
import { reporterOf } from '../backup/progress.ts';
import { checkNodeOptions, checkRuntime, checkTimers } from '../check-options.ts';
import type { AnyMachine } from '../core/node-core.ts';
import type { Versioning } from '../core/state/program.ts';
import { supportedBy } from '../core/versions.ts';
import { sinkOf } from '../open.ts';
import { recoveryRules } from '../option-rules.ts';
import type { RecoveryOptions, RecoverySummary, RestoreOptions } from './api.ts';
import { restoreBackup } from './restore.ts';
import { OTHER_SOURCE, recoverSurvivor } from './survivor.ts';

/**
 * Makes the directory of a stopped node a new cluster of one, which fences the former members. It takes the options of
 * `openRaft`. It rejects while another node answers. Commands that the directory lacks are lost.
 * If the call is interrupted, repeat it. The other nodes then return empty, with `join` and `addMember`.
 */
export function recoverRaft<Command, Result, Memory, Snapshot = Memory>(
  options: VersionedMemoryMachine<Command, Result, Memory, Snapshot> &
    NodeOptions<Command, Result> &
    RecoveryOptions,
): Promise<RecoverySummary>;
/** Recovers a state that is an ordered map on disk. */
export function recoverRaft<Command, Result, Value = unknown>(
  options: VersionedMapMachine<Command, Result, Value> & NodeOptions<Command, Result> & RecoveryOptions,
): Promise<RecoverySummary>;
/** Recovers a state in memory whose machine has no `applyVersion`. */
export function recoverRaft<Command, Result, Memory, Snapshot = Memory>(
  options: MemoryMachine<Command, Result, Memory, Snapshot> & NodeOptions<Command, Result> & RecoveryOptions,
): Promise<RecoverySummary>;
/** Recovers an ordered map whose machine has no `applyVersion`. */
export function recoverRaft<Command, Result, Value = unknown>(
  options: MapMachine<Command, Result, Value> & NodeOptions<Command, Result> & RecoveryOptions,
): Promise<RecoverySummary>;
export async function recoverRaft(
  options: AnyMachine & NodeOptions & RecoveryOptions,
  ...rest: unknown[]
): Promise<RecoverySummary> {
  checkNoSurplus('recoverRaft', 1, rest);
  return await recoverOrRestore('recoverRaft', options);
}

/**
 * Loads the backup `from` into an empty directory, as a new cluster of one. It takes the options of `openRaft`, and
 * affects no existing cluster. If the call is interrupted, repeat it.
 */
export function restoreRaft<Command, Result, Memory, Snapshot = Memory>(
  options: VersionedMemoryMachine<Command, Result, Memory, Snapshot> &
    NodeOptions<Command, Result> &
    RestoreOptions,
): Promise<RecoverySummary>;
/** Restores a state that is an ordered map on disk. */
export function restoreRaft<Command, Result, Value = unknown>(
  options: VersionedMapMachine<Command, Result, Value> & NodeOptions<Command, Result> & RestoreOptions,
): Promise<RecoverySummary>;
/** Restores a state in memory whose machine has no `applyVersion`. */
export function restoreRaft<Command, Result, Memory, Snapshot = Memory>(
  options: MemoryMachine<Command, Result, Memory, Snapshot> & NodeOptions<Command, Result> & RestoreOptions,
): Promise<RecoverySummary>;
/** Restores an ordered map whose machine has no `applyVersion`. */
export function restoreRaft<Command, Result, Value = unknown>(
  options: MapMachine<Command, Result, Value> & NodeOptions<Command, Result> & RestoreOptions,
): Promise<RecoverySummary>;
export async function restoreRaft(
  options: AnyMachine & NodeOptions & RestoreOptions,
  ...rest: unknown[]
): Promise<RecoverySummary> {
  checkNoSurplus('restoreRaft', 1, rest);
  if (options?.from === undefined) throw new UsageError('from is missing: pass the path of a backup file');
  return await recoverOrRestore('restoreRaft', options);
}

async function recoverOrRestore(
  caller: string,
  options: AnyMachine & NodeOptions & RecoveryOptions,
): Promise<RecoverySummary> {
  checkRuntime(process.versions);
  const { id } = checkNodeOptions(options);
  checkRecoveryOptions(caller, options);
  const { dataDir, from, dryRun: isDryRun = false } = options;
  const recovery = {
    dataDir,
    id,
    peers: options.peers,
    isDryRun,
    machine: options,
    log: sinkOf(options.log),
    report: reporterOf(options),
  };
  await checkTimers();
  try {
    const summary = await (from === undefined ? recoverSurvivor(recovery) : restoreBackup(recovery, from));
    return withVersionWarning(summary, options);
  } catch (error) {
    if (!(error instanceof FlotillaError)) throw withFileRemedy(error);
    // The storage advises a rebuild from the other nodes, but this directory may be the last one.
    const advice = from === undefined ? OTHER_SOURCE : 'Restore into a new directory';
    let message = error.message.replace(REBUILD_ADVICE, advice);
    if (from === undefined && error instanceof CorruptionError && !message.includes(advice))
      message = `${dataDir} cannot be recovered: ${message}. ${advice}`;
    throw Object.assign(error, { stack: error.stack?.replace(error.message, () => message), message });
  }
}

/** Only `oldestApplyVersion` shows whether the code still has its old branches. */
function withVersionWarning(summary: RecoverySummary, machine: AnyMachine): RecoverySummary {
  const { applyVersion, warnings } = summary;
  const isDeclared = (machine as Versioning).oldestApplyVersion !== undefined;
  if (isDeclared || applyVersion === supportedBy(machine).applyVersion) return summary;
  const warning =
    'the state has a lower applyVersion than this code: recover it and first open it with code that still ' +
    `implements version ${applyVersion}, because other code can compute a wrong state without an error`;
  return { ...summary, warnings: [...warnings, warning] };
}

function checkRecoveryOptions(caller: string, options: AnyMachine & NodeOptions & RecoveryOptions): void {
  checkOptions(caller, options, recoveryRules);
  const { from, dryRun } = options;
  if (dryRun !== undefined && typeof dryRun !== 'boolean') throw new UsageError('dryRun must be a boolean');
  // An unset variable must not turn a restore into a recovery, which stops the other members.
  if ('from' in options && (typeof from !== 'string' || from === ''))
    throw new UsageError('from must be the path of a backup file: omit it to recover the state in dataDir');
}
