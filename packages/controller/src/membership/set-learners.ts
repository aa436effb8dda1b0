import type { StoreId } from '@flotilla/base';
import { type ClusterConfig, features, type GroupRecord, learnerLimits } from '@flotilla/wire';
import { type Decision, type Refused, refused, unchanged } from '../commands/decision.ts';
import * as field from '../commands/fields.ts';
import { unknownStores } from '../commands/join.ts';
import { unknownGroups } from '../commands/leave.ts';
import type { CommandSpecs } from '../commands/spec.ts';
import { votersOf } from '../placement/constraints.ts';
import { formatList, plural } from '../text.ts';
import { learnerStores, placeLearners, withoutLearner } from './learners.ts';
import { changedGroup, nameOf } from './members.ts';
import { hasQuorum, type Replacement, storesOf } from './replacements.ts';
import { groupOf, intendedStores } from './targets.ts';

/** Sets the stores of a group's read replicas. */
export interface SetLearnersCommand {
  readonly kind: 'setLearners';
  readonly gid: number;
  readonly stores: readonly StoreId[];
}

export const learnerCommands: CommandSpecs<SetLearnersCommand> = {
  setLearners: {
    since: features.readReplicas,
    read: field.all({ gid: field.groupId, stores: field.list(learnerLimits.perGroup, field.storeId) }),
    decide: ({ config }, command) => setLearners(config, command),
  },
};

function setLearners(config: ClusterConfig, { gid, stores }: SetLearnersCommand): Decision {
  const group = groupOf(config, gid);
  if (group === undefined) return unknownGroups(config, [gid]);
  const bad = checkLearners(config, group, stores);
  if (bad !== undefined) return bad;
  const name = nameOf(group);
  const before = learnerStores(group);
  const wanted = config.stores.filter(({ storeId }) => stores.includes(storeId));
  const additions = wanted
    .filter(({ storeId }) => !before.includes(storeId))
    .map(({ storeId, region }) => {
      const clients = region === undefined ? 'clients that connect to it' : `clients in ${region}`;
      return `add ${storeId}: it copies the group, then serves follower and stale reads to ${clients}`;
    });
  const removals = before
    .filter((storeId) => !stores.includes(storeId))
    .map((storeId) => `remove ${storeId}: it is not listed, so it deletes its copy`);
  const state = stores.length === 0 ? 'no read replicas' : `read replicas on ${formatList(stores)}`;
  if (additions.length + removals.length === 0) return unchanged(`${name} has ${state} already`);
  const voters = group.replicas.length;
  const quorum = `a write still needs ${Math.floor(voters / 2) + 1} of ${plural(voters, 'voter')}`;
  const lines = [`${name} will have ${state}; ${quorum}`, ...additions, ...removals];
  return changedGroup(config, placeLearners(group, wanted), `${state} for ${name}`, lines.join('\n'));
}

/** Moves or rebuilds a read replica. Returns undefined if the command concerns voters. */
export function replaceLearner(config: ClusterConfig, { gid, from, to }: Replacement): Decision | undefined {
  const group = groupOf(config, gid);
  if (group === undefined || votersOf(group).includes(from)) return undefined;
  if (!learnerStores(group).includes(from)) {
    const text = `${nameOf(group)} has a read replica on ${to} and none on ${from} already`;
    return learnerStores(group).includes(to) ? unchanged(text) : undefined;
  }
  const rest = withoutLearner(group, from);
  const stores = [...learnerStores(rest), to];
  const next = placeLearners(
    rest,
    config.stores.filter(({ storeId }) => stores.includes(storeId)),
  );
  const text = `${nameOf(group)} replaces its read replica on ${from} by a new one on ${to}`;
  return checkLearners(config, group, stores) ?? changedGroup(config, next, text, text);
}

function checkLearners(
  config: ClusterConfig,
  group: GroupRecord,
  stores: readonly StoreId[],
): Refused | undefined {
  const name = nameOf(group);
  if (group.gid === 0)
    return refused('bad-replicas', `${name} cannot have read replicas: every store already has the config`);
  const known = storesOf(config);
  const unknown = stores.filter((storeId) => !known.has(storeId));
  if (unknown.length > 0) return unknownStores(config, unknown, name);
  const voters = [...votersOf(group), ...intendedStores(config, group), group.change?.add.storeId];
  for (const [at, storeId] of stores.entries()) {
    if (stores.indexOf(storeId) < at)
      return refused('bad-replicas', `store ${storeId} cannot hold two read replicas of ${name}`);
    if (voters.includes(storeId)) {
      const advice = `choose another store, or first remove the voter with flotilla replicas ${group.gid} --stores`;
      return refused('bad-replicas', `store ${storeId} holds or is receiving a voter of ${name}: ${advice}`);
    }
    if (known.get(storeId)?.draining === true) {
      const advice = `choose another store, or run flotilla drain ${storeId} --undo`;
      return refused('store-draining', `store ${storeId} is draining: ${advice}`);
    }
  }
  const others = config.groups.filter((each) => each !== group).flatMap(learnerStores);
  if (others.length + stores.length > learnerLimits.perCluster) {
    return refused(
      'limit-reached',
      `a cluster has at most ${learnerLimits.perCluster} read replicas: remove some first`,
    );
  }
  if (hasQuorum(known, group)) return undefined;
  return refused(
    'bad-replicas',
    `${name} has lost the disks of a quorum, and a read replica may hold its last copy: see flotilla doctor`,
  );
}
