import type { Reader, Writer } from '@flotilla/base';
import { placementLimits } from './placement-policies.ts';
import { REGION_LENGTH_MAX } from './region-name.ts';

/**
 * The placement rules of prefixes in the config.
 *
 *   rules: count u32 · rule*
 *   rule:  prefix text · count u32 · region text*
 */

export const prefixPlacementLimits = { rules: 64, prefixBytes: 256 } as const;

/** A rule that keeps all replicas of the keys under a prefix in some regions. */
export type PrefixPlacement = {
  /** In the hash layout, it contains a hash tag, as `{eu}/` does. */
  readonly prefix: string;
  /** In ascending order. */
  readonly regions: readonly string[];
  /** The rule also places the locks and elections of the prefix. Only the range layout needs it, and backups omit it. Since format 6. */
  readonly coversLocks?: boolean | undefined;
};

export function writePrefixPlacements(out: Writer, rules: readonly PrefixPlacement[]): void {
  out.u32(rules.length);
  for (const { prefix, regions } of rules) {
    out.text(prefix);
    out.u32(regions.length);
    for (const region of regions) out.text(region);
  }
}

export function readPrefixPlacements(from: Reader): PrefixPlacement[] {
  return Array.from({ length: from.count(prefixPlacementLimits.rules, 1) }, () => ({
    prefix: from.text(prefixPlacementLimits.prefixBytes),
    regions: Array.from({ length: from.count(placementLimits.regions, 1) }, () =>
      from.text(REGION_LENGTH_MAX),
    ),
  }));
}

export function samePrefixPlacements(
  left: readonly PrefixPlacement[] | undefined,
  right: readonly PrefixPlacement[] | undefined,
): boolean {
  return left === right || JSON.stringify(left) === JSON.stringify(right);
}
