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
  readonly force: boolean;
  readonly signKey: Uint8Array | undefined;
  readonly signal: AbortSignal;
}

function unrecorded(error: unknown): never {
  if (!(error instanceof FlotillaError)) throw error;
  throw new CommandFailure(
    `the data is restored, but the takeover failed: ${error.message}. To record it, run flotilla standby take-over with the same destination and keys`,
    ExitCode.refused,
    error.code,
    { retry: 'never', outcome: 'unknown' },
  );
}

/** Checks the takeover before the restore changes anything. The returned function records it afterwards. */
export async function prepareTakeover(task: Task): Promise<() => Promise<void>> {
  const { output, store, from, clusterId, force, signKey, verifyKey, signal } = task;
  const { time } = await readBackupPosition(store, from.backupId);
  const planned = await planTakeover({
    store,
    sourceId: from.clusterId,
    successorId: clusterId,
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
    const changed = await planned.record({ id: from.backupId, time }).catch(unrecorded);
    await (output.json
      ? output.value({ event: 'took-over', clusterId, formerClusterId, changed })
      : output.line(fencedText(formerClusterId)));
  };
}
