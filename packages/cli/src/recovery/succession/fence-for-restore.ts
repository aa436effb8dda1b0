import { setTimeout as sleep } from 'node:timers/promises';
import { FlotillaError } from '@flotilla/base';
import { AbortedError, type RestoreSource, readBackupPosition } from '@flotilla/client';
import { planTakeover, SuccessionRecords } from '@flotilla/client/internal/backups';
import { CommandFailure, ExitCode } from '../../framework/failure.ts';
import type { Output } from '../../framework/output.ts';
import type { SourceLocation } from '../source/open-source.ts';
import { fencedText, waitText, warningText } from './text.ts';

/** `restore --take-over`. */

interface Task extends SourceLocation {
  readonly output: Output;
  readonly from: RestoreSource;
  /** The cluster that is being restored. */
  readonly clusterId: string;
  /** Whether `--id` or `--at` has selected the source. */
  readonly isNamed: boolean;
  readonly force: boolean;
  readonly signKey: Uint8Array | undefined;
  readonly signal: AbortSignal;
}

/** Says in which state a failed record leaves the clusters, and what to do next. */
function unrecordedText({ message, details }: FlotillaError, formerId: string): string {
  if (details.reason === 'primary-running')
    return `the data is restored, but ${message}. Cluster ${formerId} remains the primary, and this cluster is an open copy without its later writes: keep the applications on the primary, and stop the stores of this cluster`;
  if (details.reason === 'succession-conflict')
    return `the data is restored, but ${message}. This cluster is an open copy: keep the applications away from it`;
  return `the data is restored, but the takeover failed: ${message}. To record it, run flotilla standby take-over with the same destination and keys`;
}

/** Checks the takeover before the restore changes anything. The returned function checks it again, and records it. */
export async function prepareTakeover(task: Task): Promise<() => Promise<void>> {
  const { output, store, from, clusterId, isNamed, force, signKey, verifyKey, signal } = task;
  const point = { id: from.backupId, time: (await readBackupPosition(store, from.backupId)).time };
  const advice = `pass that ID as --id to restore them, or --id ${point.id} to give them up. Nothing was loaded`;
  const planned = await planTakeover({
    store,
    sourceId: from.clusterId,
    successorId: clusterId,
    start: { point, isNamed, advice },
    force,
    signKey,
    verifyKey,
    wallMs: Date.now,
    sleep: (ms) =>
      sleep(ms, undefined, { signal }).catch(() => {
        throw new AbortedError('stopped by a signal before the restore began', { outcome: 'not-applied' });
      }),
    onWait: (ms) => output.note(waitText(ms, output.json)),
    onWarning: (message) => output.note(warningText(message, output.json)),
  });
  const formerClusterId = planned.formerId;
  await new SuccessionRecords(store, formerClusterId).checkWritable();
  return async () => {
    const changed = await planned.record(point).catch((error: unknown) => {
      if (!(error instanceof FlotillaError)) throw error;
      throw new CommandFailure(unrecordedText(error, formerClusterId), ExitCode.refused, error.code, {
        retry: 'never',
        outcome: 'unknown',
      });
    });
    await (output.json
      ? output.value({ event: 'took-over', clusterId, formerClusterId, changed })
      : output.line(fencedText(formerClusterId)));
  };
}
