import type { PlacementPolicies, PlacementPolicy, PlacementScope, Reader, Writer } from '@flotilla/base';
import type { ControlValue } from '@flotilla/ports';
import {
  type Fields,
  fields,
  groupId,
  invalidField,
  list,
  oneOf,
  optional,
  optionalOf,
  readFields,
  type Schema,
} from '../control-fields.ts';
import { isRegionName, REGION_LENGTH_MAX, REGION_NAME_RULE } from './region-name.ts';

/**
 * Placement policies in requests and in the config. An absent rule is encoded as empty.
 *
 *   policies: count u32 · policy*
 *   policy:   is default u8 · [gid u32] · survive text · leader region text · count u32 · region text*
 */

/** Together they keep the policies well below the size limit of a config's extensions. */
export const placementLimits = { policies: 256, regions: 16 } as const;

export type PlacementChange = {
  readonly scope: PlacementScope;
  /** Undefined removes the scope's policy. */
  readonly policy: PlacementPolicy | undefined;
};

export const placementChange: Schema<PlacementChange> = {
  scope: (scope) => (scope === 'default' ? scope : groupId(scope, 'scope')),
  policy: optionalOf(readPolicy),
};

export function readPlacementChange(from: Fields): PlacementChange {
  return readFields(placementChange, from, '');
}

/** Reads a placement policy. Equal policies yield equal JSON. */
function readPolicy(value: ControlValue): PlacementPolicy {
  const { survive, regions, leaderRegion, ...others } = fields(value, 'policy');
  const [unknown] = Object.keys(others);
  if (unknown !== undefined)
    throw invalidField(`policy.${unknown.slice(0, 64)}`, 'one of survive, regions, leaderRegion');
  return {
    ...optional(survive, (each) => ({ survive: oneOf(each, 'policy.survive', ['zone', 'region'] as const) })),
    ...optional(regions, (each) => ({ regions: readRegions(each, 'policy.regions') })),
    ...optional(leaderRegion, (each) => ({ leaderRegion: readRegion(each, 'policy.leaderRegion') })),
  };
}

export function readRegions(value: ControlValue, where: string): string[] {
  const regions = list(value, where, placementLimits.regions, readRegion);
  if (regions.length === 0) throw invalidField(where, 'a list of at least one region');
  return [...new Set(regions)].sort();
}

export function readRegion(value: ControlValue, where: string): string {
  if (!isRegionName(value)) throw invalidField(where, `a region name (${REGION_NAME_RULE})`);
  return value;
}

export function samePlacements(left: PlacementPolicies = {}, right: PlacementPolicies = {}): boolean {
  return left === right || JSON.stringify(left) === JSON.stringify(right);
}

export function writePlacements(out: Writer, policies: PlacementPolicies): void {
  out.u32(Object.keys(policies).length);
  for (const [scope, policy] of Object.entries(policies)) {
    const { survive = '', leaderRegion = '', regions = [] } = policy ?? {};
    out.bool(scope === 'default');
    if (scope !== 'default') out.u32(Number(scope));
    out.text(survive);
    out.text(leaderRegion);
    out.u32(regions.length);
    for (const region of regions) out.text(region);
  }
}

export function readPlacements(from: Reader): PlacementPolicies {
  const name = (): string | undefined => from.text(REGION_LENGTH_MAX) || undefined;
  const entries = Array.from({ length: from.count(placementLimits.policies, 1) }, () => {
    const scope = from.bool() ? 'default' : from.u32();
    const survive = name();
    const leaderRegion = name();
    const regions = Array.from({ length: from.count(placementLimits.regions, 1) }, name);
    return [scope, readPolicy({ survive, leaderRegion, regions: regions.length > 0 ? regions : undefined })];
  });
  return Object.fromEntries(entries);
}
