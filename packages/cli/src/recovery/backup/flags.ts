import { numberOf } from '../../framework/arguments.ts';
import type { Flags, OptionsOf } from '../../framework/flags.ts';
import { durationOf, parseOption } from '../../framework/globals.ts';
import { destinationFlags } from '../destination/destination-flags.ts';
import { parseAge } from '../source/parse-time.ts';

function ageOf(text: string, flag: string): number {
  return parseOption(flag, () => parseAge(text));
}

export const backupFlags = {
  incremental: ['--incremental', 'store only the values changed since the latest backup, if possible'],
  signKey: ['--sign-key <file>', 'sign with this private key from cert backup-key'],
  every: ['--every <duration>', 'the interval between restore points (default: 10s)', { parse: durationOf }],
  fullEvery: [
    '--full-every <duration>',
    'the interval between full backups (default: 24h)',
    { parse: durationOf },
  ],
  heartbeat: [
    '--heartbeat <duration>',
    'store a point at this period even if nothing has changed',
    { parse: durationOf },
  ],
  prefix: ['--prefix <prefix>', 'the prefix of the keys that were written or deleted'],
  hex: ['--hex', 'the prefix is hexadecimal'],
  since: ['--since <duration>', 'read only the points of this last period, like 2h', { parse: ageOf }],
  id: ['--id <id>', 'check only this backup or restore point'],
  at: ['--at <time>', 'check the last restore point at or before this time'],
  timeline: ['--timeline <name>', 'the timeline to read: its name or its cluster ID'],
  verifyKey: ['--verify-key <file>', 'require a signature by this public key'],
  keep: [
    '--keep <count>',
    'keep this many backups of each timeline, and those they depend on',
    { parse: (text: string) => numberOf(text, 'a number of backups') },
  ],
  keepFor: [
    '--keep-for <duration>',
    'keep what a restore to any time in this period needs, like 7d',
    { parse: durationOf },
  ],
  removeTimeline: ['--remove-timeline <name>', 'remove all backups of this timeline'],
  plan: ['--plan', 'dry run; show which backups would be removed'],
  ...destinationFlags,
} as const satisfies Flags;
export type BackupOptions = OptionsOf<typeof backupFlags>;
