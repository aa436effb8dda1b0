import { defineCommand } from '../../framework/command-spec.ts';
import { CommandFailure } from '../../framework/failure.ts';
import { needing, rejectFlags } from '../../framework/flags.ts';
import { offline } from '../../framework/inapplicable-flags.ts';
import { bytesOfArgument } from '../../framework/text/bytes.ts';
import { sourceFlags } from '../source/source-flags.ts';
import { dumpFromCluster } from './dump-from-cluster.ts';

export const dumpCommand = defineCommand({
  usage: 'dump [prefix]',
  summary: 'export the records with a key prefix as of one instant, for load',
  examples: ['dump user: > users.jsonl', 'dump "" | gzip > everything.jsonl.gz'],
  flags: {
    hex: ['--hex', 'the prefix is hexadecimal'],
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
  takesReadLevel: true,
  inapplicable: (_, { fromDisk, fromBackup }) => [
    fromDisk !== undefined && offline('dump --from-disk'),
    fromBackup !== undefined && offline('dump --from-backup'),
  ],
  check(args, options) {
    const { fromDisk, fromBackup } = options;
    if (fromBackup === undefined) rejectFlags(options, sourceFlags, 'needs --from-backup DEST');
    else if (fromDisk !== undefined)
      throw new CommandFailure('--from-backup and --from-disk both select the source: use one of them');
    if (options.includeStale && fromDisk === undefined)
      throw new CommandFailure('--include-stale needs --from-disk');
    if (args.length > 0) return;
    if ((fromDisk ?? fromBackup) === undefined)
      throw new CommandFailure('missing required argument \'prefix\': use "" for all keys');
    if (options.hex) throw new CommandFailure('--hex needs a prefix: give one, or omit --hex');
  },
  async run(context, args, options) {
    const { output } = context;
    const prefix = bytesOfArgument(args[0] ?? '', 'the prefix', options.hex);
    if (options.fromDisk !== undefined) {
      const { dumpFromDisk } = await import('./dump-from-disk.ts');
      await dumpFromDisk(options.fromDisk, prefix, options.includeStale, output);
    } else if (options.fromBackup !== undefined) {
      const { dumpFromBackup } = await import('./dump-from-backup.ts');
      await dumpFromBackup(options.fromBackup, prefix, options, output);
    } else {
      await dumpFromCluster(prefix, context);
    }
  },
});
