import { defineCommand } from '../command-spec.ts';
import { rejectFlags } from '../flags.ts';
import { clusterFlags, prefixFlags, restoreFlags } from '../restore/flags.ts';
import { openSource } from '../restore/open-source.ts';
import { RESTORE_TIMEOUT_MS, runRestore } from '../restore/run-restore.ts';
import { untilSignal } from '../signals/until-signal.ts';

export const restoreCommand = defineCommand({
  usage: 'restore <dest>',
  summary: 'load a backup into a new cluster, or one prefix into a live one; run it again to resume',
  examples: [
    'restore /mnt/backups --prefix orders/ --plan',
    'restore s3://backups/flotilla --id 20260115T020000.123Z-9f86d081',
  ],
  flags: restoreFlags,
  async run(context, args, options) {
    const { output, globals } = context;
    const timeout = globals.timeoutGiven ? globals.timeoutMs : RESTORE_TIMEOUT_MS;
    if (options.prefix !== undefined) {
      rejectFlags(options, clusterFlags, 'applies to the restore of a whole cluster: omit it with --prefix');
      // Loaded lazily, because it imports the client.
      const { restorePrefix } = await import('../restore/restore-prefix.ts');
      return restorePrefix(context, args[0], { ...options, prefix: options.prefix }, timeout);
    }
    rejectFlags(options, prefixFlags, 'needs --prefix');
    // Connect first, because verifying the backup can take long.
    const database = await context.database();
    await untilSignal(async (signal) => {
      const from = await openSource(output, args[0], options, signal);
      await runRestore(database, output, {
        from,
        revisionFloor: options.revisionFloor,
        skipAuth: options.skipAuth,
        skipPlacement: options.skipPlacement,
        timeout,
        signal,
      });
    });
  },
});
