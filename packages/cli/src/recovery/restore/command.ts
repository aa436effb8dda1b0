import { shellWord } from '@flotilla/base';
import { defineCommand } from '../../framework/command-spec.ts';
import { rejectFlags } from '../../framework/flags.ts';
import { untilSignal } from '../../framework/signals/until-signal.ts';
import { readKeyFile } from '../destination/key-file.ts';
import { openLocation, openSource } from '../source/open-source.ts';
import { clusterFlags, prefixFlags, recordFlags, restoreFlags, takeOverFlags } from './flags.ts';
import { RESTORE_TIMEOUT_MS, runRestore } from './run-restore.ts';

function unfencedText(formerId: string, dest: string): string {
  return (
    `note: this restore has not fenced the former primary, cluster ${formerId}. If this cluster replaces it and is not a copy, ` +
    `run flotilla standby take-over ${shellWord(dest)} with the same endpoints and keys`
  );
}

export const restoreCommand = defineCommand({
  usage: 'restore <dest>',
  summary: 'load the latest state into a new cluster, or one prefix into a live one; run it again to resume',
  examples: ['restore /mnt/backups --prefix orders/ --at "10m ago" --plan', 'restore s3://backups/flotilla'],
  flags: restoreFlags,
  async run(context, args, options) {
    const { output, globals } = context;
    const timeout = globals.timeoutGiven ? globals.timeoutMs : RESTORE_TIMEOUT_MS;
    if (!options.takeOver) rejectFlags(options, recordFlags, 'needs --take-over');
    if (options.prefix !== undefined) {
      rejectFlags(
        options,
        { ...clusterFlags, ...takeOverFlags },
        'applies to the restore of a whole cluster: omit it with --prefix',
      );
      // Loaded lazily, because it imports the client.
      const { restorePrefix } = await import('./restore-prefix.ts');
      return restorePrefix(context, args[0], { ...options, prefix: options.prefix }, timeout);
    }
    rejectFlags(options, prefixFlags, 'needs --prefix');
    const signKey = readKeyFile('--sign-key', options.signKey);
    // Connect first, because verifying the backup can take long.
    const database = await context.database();
    await untilSignal(async (signal) => {
      const { prepareTakeover } = await import('../succession/fence-for-restore.ts');
      const location = await openLocation(output, args[0], options, signal);
      const from = await openSource(output, location, options, signal);
      const task = {
        ...location,
        output,
        from,
        clusterId: database.clusterId,
        isNamed: options.id !== undefined || options.at !== undefined,
        force: options.force,
        signKey,
        signal,
      };
      const recordTakeover = options.takeOver ? await prepareTakeover(task) : undefined;
      await runRestore(database, output, {
        from,
        revisionFloor: options.revisionFloor,
        skipAuth: options.skipAuth,
        skipPlacement: options.skipPlacement,
        timeout,
        signal,
      });
      await output.flush();
      if (recordTakeover !== undefined) await recordTakeover();
      else if (!output.json) output.note(unfencedText(from.clusterId, args[0]));
    });
  },
});
