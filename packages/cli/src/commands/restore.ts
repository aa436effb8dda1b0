import type { CommandSpec } from '../command-spec.ts';
import { CommandFailure } from '../failure.ts';
import { addFlags, type Flags, rejectFlags } from '../flags.ts';
import { openSource } from '../restore/open-source.ts';
import { RESTORE_TIMEOUT_MS, runRestore } from '../restore/run-restore.ts';
import { sourceFlags } from '../restore/source-flags.ts';
import { untilSignal } from '../signals/until-signal.ts';

const clusterFlags: Flags = {
  skipAuth: ['--skip-auth', "omit the backup's users and roles, and do not enable access control"],
  revisionFloor: [
    '--revision-floor <n>',
    'new versions exceed this number (default: the time in microseconds)',
  ],
};

const prefixFlags: Flags = {
  toPrefix: ['--to-prefix <prefix>', 'write the keys under this prefix instead'],
  overwrite: ['--overwrite', 'also reset the keys whose value or expiry differs from the backup'],
  deleteExtra: ['--delete-extra', 'also delete the keys that are not in the backup'],
  plan: ['--plan', 'dry run; show what would change'],
  all: ['--all', 'allow an empty prefix, which matches every key'],
  hex: ['--hex', 'the prefixes are hexadecimal'],
};

function floorOf(text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  if (/^\d+$/.test(text) && Number.isSafeInteger(Number(text))) return Number(text);
  throw new CommandFailure(`--revision-floor: "${text}" is not a whole number below 2^53`);
}

export const restoreCommand: CommandSpec = {
  usage: 'restore <dest>',
  summary: 'load a backup into a new cluster, or one prefix into a live one; run it again to resume',
  examples: [
    'restore /mnt/backups --prefix orders/ --plan',
    'restore s3://backups/flotilla --id 20260115T020000.123Z-9f86d081',
  ],
  options: (command) => {
    addFlags(command, sourceFlags);
    addFlags(command, clusterFlags);
    command.option(
      '--prefix <prefix>',
      'create the missing keys with this prefix in a cluster that is in use',
    );
    addFlags(command, prefixFlags, '--prefix');
  },
  async run(context, args, options) {
    const { output, globals } = context;
    const timeout = globals.timeoutGiven ? globals.timeoutMs : RESTORE_TIMEOUT_MS;
    if (options.prefix !== undefined) {
      rejectFlags(options, clusterFlags, 'applies to the restore of a whole cluster: omit it with --prefix');
      // Loaded lazily, because it imports the client.
      const { restorePrefix } = await import('../restore/restore-prefix.ts');
      return restorePrefix(context, args[0] as string, options, timeout);
    }
    rejectFlags(options, prefixFlags, 'needs --prefix');
    const { revisionFloor: floorText } = options as Record<string, string | undefined>;
    const revisionFloor = floorOf(floorText);
    // Connect first, because verifying the backup can take long.
    const database = await context.database();
    await untilSignal(async (signal) => {
      const from = await openSource(output, args[0] as string, options, signal);
      await runRestore(database, output, {
        from,
        revisionFloor,
        skipAuth: options.skipAuth === true,
        timeout,
        signal,
      });
    });
  },
};
