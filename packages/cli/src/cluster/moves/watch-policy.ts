import { type ClusterConfig, watchPolicyOf } from '@flotilla/client';
import { durationText, parseBytes, parseDuration, sizeText } from '@flotilla/server/texts';
import { positive } from '../../framework/arguments.ts';
import type { Flags } from '../../framework/flags.ts';

/** The part of `flotilla policy` that concerns watches. */

export const watchFlags = {
  watchRetention: [
    '--watch-retention <time>',
    'how long the events of watches are kept',
    { parse: positive(parseDuration, '15m') },
  ],
  watchHistory: [
    '--watch-history <size>',
    'maximum size of the events that each group keeps',
    { parse: positive(parseBytes, '1GiB') },
  ],
  watchFeeds: [
    '--watch-feeds <n>',
    'maximum keys, and likewise prefixes, that one user watches in a shard',
    { parse: positive(Number, '20000') },
  ],
} as const satisfies Flags;

/** The settings in force, including defaults. */
export function watchPolicyLines(config: ClusterConfig): readonly string[] {
  const { retentionMs, retentionBytes, prefixFeeds } = watchPolicyOf(config);
  return [
    `watch-retention ${durationText(retentionMs)}`,
    `watch-history ${sizeText(retentionBytes)}`,
    `watch-feeds ${prefixFeeds}`,
  ];
}
