import type { CommandSpec } from '../command-spec.ts';
import { CommandFailure } from '../failure.ts';
import { addFlags } from '../flags.ts';
import { untilSignal } from '../moves/until-signal.ts';
import { openSource } from '../restore/open-source.ts';
import { RESTORE_TIMEOUT_MS, runRestore } from '../restore/run-restore.ts';
import { sourceFlags } from '../restore/source-flags.ts';

function floorOf(text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  if (/^\d+$/.test(text) && Number.isSafeInteger(Number(text))) return Number(text);
  throw new CommandFailure(`--revision-floor: "${text}" is not a whole number below 2^53`);
}

export const restoreCommand: CommandSpec = {
  usage: 'restore <dest>',
  summary: 'load a backup into a new, empty cluster; run it again to resume',
  examples: ['restore /mnt/backups', 'restore s3://backups/flotilla --id 20260115T020000.123Z-9f86d081'],
  options: (command) => {
    addFlags(command, sourceFlags);
    command
      .option('--skip-auth', "omit the backup's users and roles, and do not enable access control")
      .option('--revision-floor <n>', 'new versions exceed this number (default: the time in microseconds)');
  },
  async run(context, args, options) {
    const { output, globals } = context;
    const { revisionFloor: floorText } = options as Record<string, string | undefined>;
    const revisionFloor = floorOf(floorText);
    // Connect first, because verifying the backup can take long.
    const database = await context.database();
    const timeout = globals.timeoutGiven ? globals.timeoutMs : RESTORE_TIMEOUT_MS;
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
