import type { ControlValue } from '@flotilla/ports';
import { readRegions } from '../config/placement-policies.ts';
import { type PrefixPlacement, prefixPlacementLimits } from '../config/prefix-placements.ts';
import { count, flag, groupId, listOf, optionalOf, record, resultOf, text } from '../control-fields.ts';
import { limits } from '../limits.ts';

/** The placement rule of a prefix, and whether the cluster meets it. */
export type PlacedPrefix = PrefixPlacement & {
  /** Ascending. Each rule lists at most an equal share of 1,024 shards. */
  readonly shards: readonly number[];
  /** The groups that serve the prefix. */
  readonly groups: readonly number[];
  /** Why a copy may exist outside the regions. Undefined if every store outside them has confirmed that it has none. */
  readonly obstacle: string | undefined;
};

export type PlacedPrefixes = {
  readonly configNumber: number;
  readonly prefixes: readonly PlacedPrefix[];
};

export const readPlacedPrefixes: (value: ControlValue) => PlacedPrefixes = resultOf<PlacedPrefixes>({
  configNumber: count,
  prefixes: listOf(
    prefixPlacementLimits.rules,
    record<PlacedPrefix>({
      prefix: text,
      regions: readRegions,
      coversLocks: optionalOf(flag),
      shards: listOf(limits.shardCountMax, count),
      groups: listOf(limits.groupsMax, groupId),
      obstacle: optionalOf(text),
    }),
  ),
});
