import { defineCommand } from '../../framework/command-spec.ts';
import { CommandFailure } from '../../framework/failure.ts';
import { needing, rejectFlags } from '../../framework/flags.ts';
import { bytesOfArgument } from '../../framework/text/bytes.ts';
import { sourceFlags } from '../source/source-flags.ts';
import { dumpFromCluster } from './dump-from-cluster.ts';
import { dumpFromSnapshot } from './dump-from-snapshot.ts';

/** Long enough to survive an election or a store restart. */
const DUMP_TIMEOUT_MS = 30_000;

function checkSnapshotSource(otherSource: string | undefined, readLevel: string): void {
  if (otherSource !== undefined)
    throw new CommandFailure(
      '--snapshot reads a running cluster, but --from-disk and --from-backup read files: use one of them',
    );
  if (readLevel !== 'linearizable')
    throw new CommandFailure(`--snapshot reads from the leaders: omit --read ${readLevel}`);
}

export const dumpCommand = defineCommand({
  usage: 'dump [prefix]',
  summary: 'export the records with a key prefix as JSON Lines, for load',
  examples: ['dump user: > users.jsonl', 'dump "" --snapshot | gzip > everything.jsonl.gz'],
  flags: {
    hex: ['--hex', 'the prefix is hexadecimal'],
    snapshot: ['--snapshot', 'export the state of one instant; holds all writes for a moment at the start'],
    fromDisk: [
      '--from-disk <dir>',
      'read the data directory of a stopped store; the prefix is then optional',
    ],
    includeStale: [
      '--include-stale',
      'with --from-disk: add the values that unreadable data may have replaced or deleted',
    ],
    fromBackup: ['--from-backup <dest>', 'read a backup instead of the cluster; the prefix is then optional'],
    ...needing('--from-backup', sourceFlags),
  },
  async run(context, args, options) {
    const { output, globals } = context;
    const prefix = bytesOfArgument(args[0] ?? '', 'the prefix', options.hex);
    if (options.snapshot) checkSnapshotSource(options.fromDisk ?? options.fromBackup, globals.read.read);
    if (options.fromBackup === undefined) rejectFlags(options, sourceFlags, 'needs --from-backup DEST');
    else if (options.fromDisk !== undefined)
      throw new CommandFailure('--from-backup and --from-disk both select the source: use one of them');
    if (options.fromDisk !== undefined) {
      const { dumpFromDisk } = await import('./dump-from-disk.ts');
      return dumpFromDisk(options.fromDisk, prefix, options.includeStale, output);
    }
    if (options.includeStale) throw new CommandFailure('--include-stale needs --from-disk');
    if (options.fromBackup !== undefined) {
      const { dumpFromBackup } = await import('./dump-from-backup.ts');
      return dumpFromBackup(options.fromBackup, prefix, options, output);
    }
    if (args.length === 0)
      throw new CommandFailure('missing required argument \'prefix\': use "" for all keys');
    const database = await context.database(globals.timeoutGiven ? globals.timeoutMs : DUMP_TIMEOUT_MS);
    if (options.snapshot) await dumpFromSnapshot(database, prefix, output);
    else await dumpFromCluster(database, prefix, context);
  },
});
