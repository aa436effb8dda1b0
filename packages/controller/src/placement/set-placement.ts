import {
  formatPlacement,
  type PlacementPolicy,
  placementOf,
  planPlacement,
  withPlacement,
} from '@flotilla/base';
import {
  type ClusterConfig,
  features,
  type PlacementChange,
  placementLimits,
  readPlacementChange,
  samePlacements,
} from '@flotilla/wire';
import { type Decision, type Refused, refused, unchanged } from '../commands/decision.ts';
import type { CommandSpecs } from '../commands/spec.ts';
import { nameOf } from '../membership/members.ts';
import { groupOf } from '../membership/targets.ts';
import { formatList } from '../text.ts';

/** Sets or removes a placement policy. */
export interface SetPlacementCommand extends PlacementChange {
  readonly kind: 'setPlacement';
}

export const placementCommands: CommandSpecs<SetPlacementCommand> = {
  setPlacement: {
    since: features.regions,
    read: readPlacementChange,
    decide: ({ config }, command) => setPlacement(config, command),
  },
};

/** Records a policy. It moves no replica, because the config does not say which stores are up and have space. */
function setPlacement(config: ClusterConfig, { scope, policy }: SetPlacementCommand): Decision {
  const before = config.extensions?.placements;
  const placements = withPlacement(before, scope, policy);
  const subject = scope === 'default' ? 'default placement' : `placement of ${nameOf({ gid: scope })}`;
  const cause = `${subject}: ${formatPlacement(placementOf(placements, scope))}`;
  if (samePlacements(before, placements)) return unchanged(`${cause}, as before`);
  if (Object.keys(placements).length > placementLimits.policies) {
    const what = `a cluster has at most ${placementLimits.policies} placement policies`;
    return refused('limit-reached', `${what}: use the default policy for most groups`);
  }
  const bad = policy === undefined ? undefined : checkPolicy(config, policy);
  if (bad !== undefined) return bad;
  const isPending = policy !== undefined && scope !== 'default' && groupOf(config, scope) === undefined;
  const message = isPending
    ? `${cause}\ngroup ${scope} does not exist: the policy applies once it joins`
    : cause;
  return { kind: 'changed', cause, message, extensions: { placements } };
}

export function checkPolicy({ stores }: ClusterConfig, policy: PlacementPolicy): Refused | undefined {
  const { survive, regions, leaderRegion } = policy;
  const known = [...new Set(stores.flatMap(({ region }) => region ?? []))].sort();
  const unknown = [...(regions ?? []), leaderRegion].find(
    (name) => name !== undefined && !known.includes(name),
  );
  if (unknown !== undefined) {
    const advice = `Check the name, or start a store with --region ${unknown}`;
    return refused(
      'unknown-region',
      `no store is in region ${unknown}. Known regions: ${formatList(known)}. ${advice}`,
    );
  }
  if (leaderRegion !== undefined && regions?.includes(leaderRegion) === false) {
    const what = `the leader region ${leaderRegion} is not among the allowed regions, ${formatList(regions)}`;
    return refused('bad-request', `${what}: allow it, or choose another`);
  }
  const candidates = stores.filter(({ draining }) => !draining).map((store) => ({ ...store, replicas: 0 }));
  if (survive === undefined || planPlacement(policy, [], candidates) !== undefined) return undefined;
  const within = regions === undefined ? '' : ` within ${formatList(regions)}`;
  const what = `surviving a ${survive} takes stores in three ${survive}s, and there are fewer${within}`;
  return refused('too-few-stores', `${what}: start stores with another --${survive}, or relax the policy`);
}
