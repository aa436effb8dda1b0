import { type ClusterConfig, type ClusterPolicy, watchPolicyOf } from '@flotilla/client';
import { durationText, parseBytes, parseDuration, sizeText } from '@flotilla/server/texts';
import type { Command } from 'commander';
import type { Options } from '../command-spec.ts';
import { CommandFailure } from '../failure.ts';

/** The part of `flotilla policy` that concerns watches. */

/** The first format with these settings. */
const FORMAT_MIN = 3;

const settings = [
  {
    name: 'watchRetentionMs',
    option: 'watchRetention',
    flag: '--watch-retention',
    parse: parseDuration,
    example: '15m',
  },
  {
    name: 'watchRetentionBytes',
    option: 'watchHistory',
    flag: '--watch-history',
    parse: parseBytes,
    example: '1GiB',
  },
  { name: 'watchFeeds', option: 'watchFeeds', flag: '--watch-feeds', parse: Number, example: '20000' },
] as const;

export function addWatchOptions(command: Command): void {
  command
    .option('--watch-retention <time>', 'how long the events of watches are kept')
    .option('--watch-history <size>', 'maximum size of the events that each group keeps')
    .option('--watch-feeds <n>', 'maximum keys, and likewise prefixes, that one user watches in a shard');
}

export function watchSettingsOf(options: Options): Partial<ClusterPolicy> {
  const given = settings.filter(({ option }) => options[option] !== undefined);
  return Object.fromEntries(
    given.map((setting) => [setting.name, settingOf(setting, String(options[setting.option]))]),
  );
}

/** The cluster checks the range. */
function settingOf({ flag, parse, example }: (typeof settings)[number], given: string): number {
  try {
    const value = parse(given);
    if (Number.isSafeInteger(value) && value > 0) return value;
  } catch {}
  throw new CommandFailure(`${flag}: "${given}" is not valid: use a positive value, like ${example}`);
}

/** The settings in force, including defaults. A cluster of an earlier format has fixed limits, and no lines. */
export function watchPolicyLines(config: ClusterConfig): readonly string[] {
  if ((config.format ?? 1) < FORMAT_MIN) return [];
  const { retentionMs, retentionBytes, prefixFeeds } = watchPolicyOf(config);
  return [
    `watch-retention ${durationText(retentionMs)}`,
    `watch-history ${sizeText(retentionBytes)}`,
    `watch-feeds ${prefixFeeds}`,
  ];
}
