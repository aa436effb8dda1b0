import { DecodeError } from '@flotilla/base';
import { type ClusterConfig, features, restoreLimits } from '@flotilla/wire';
import {
  newRanges,
  type RangeCreationRequest,
  rangeCreationFields,
} from '@flotilla/wire/internal/range-creation';
import { ShardMap } from '@flotilla/wire/internal/shard-map';
import { plural } from '../text.ts';
import { type Changed, type Decision, type Refused, refused, unchanged } from './decision.ts';
import * as field from './fields.ts';
import type { CommandSpecs } from './spec.ts';

/** Adds all ranges of a backup to its closed target in one config (docs/internals/backups.md#creating-the-ranges-of-a-target). No text contains a boundary. */

export interface CreateRangesCommand extends RangeCreationRequest {
  readonly kind: 'createRanges';
}

export interface RangesCreatedCommand {
  readonly kind: 'rangesCreated';
  readonly id: number;
  readonly gid: number;
}

export const rangeCreationCommands: CommandSpecs<CreateRangesCommand | RangesCreatedCommand> = {
  createRanges: {
    since: features.rangeCreation,
    read: field.all({ ...rangeCreationFields, backupId: field.text(restoreLimits.backupIdBytes, 1) }),
    decide({ config }, command) {
      try {
        return createRanges(config, command);
      } catch (error) {
        if (!(error instanceof DecodeError)) throw error;
        return refused(
          'bad-request',
          'the new ranges do not continue the splits of this cluster: run the restore again',
        );
      }
    },
  },
  rangesCreated: {
    since: features.rangeCreation,
    read: field.all({ id: field.count, gid: field.dataGroupId }),
    decide: ({ config }, command) => rangesCreated(config, command),
  },
};

/** Throws `DecodeError` if the ranges are malformed, or do not fit the map. */
function createRanges(config: ClusterConfig, { ifConfig, backupId, ranges }: CreateRangesCommand): Decision {
  if (ifConfig !== config.number) return unchanged(`config ${ifConfig} is not the latest`);
  const { owners, origins: added } = newRanges.decode(ranges);
  const problem = clusterProblem(config) ?? ownerProblem(config, owners);
  if (problem !== undefined) return problem;
  if (owners.length === 0) return unchanged('the cluster lacks no range');
  const origins = [...(config.origins ?? []), ...added];
  const { count } = new ShardMap({ shardCount: origins.length + 1, origins });
  const epoch = 1 + Math.max(...config.shards.map((shard) => shard.epoch));
  const shards = [
    ...config.shards.map((shard) => ({ ...shard, epoch })),
    ...owners.map((owner) => ({ owner, epoch, intent: undefined, pinned: false })),
  ];
  const pending = config.groups.flatMap(({ gid }) => (shards.some(({ owner }) => owner === gid) ? gid : []));
  const rangeCreation = {
    id: config.number + 1,
    epoch,
    backupId,
    formerCount: config.shards.length,
    pending,
  };
  const cause = `create the ${plural(count, 'range')} of a restore`;
  return { kind: 'changed', cause, message: cause, shards, origins, extensions: { rangeCreation } };
}

function clusterProblem({ origins, shards, extensions }: ClusterConfig): Refused | undefined {
  if (origins === undefined || (extensions?.standby?.role ?? 'primary') !== 'primary')
    return refused('bad-request', 'only a new cluster with key ranges can create the ranges of a backup');
  if ((extensions?.split ?? extensions?.rangeCreation) !== undefined)
    return refused('split-open', 'a split or a creation of ranges is open: wait until it has ended');
  if (shards.some(({ intent }) => intent !== undefined))
    return refused('moves-open', 'all moves must end first: see flotilla moves');
  if (shards.every(({ owner }) => owner !== 0)) return undefined;
  return refused('no-group-left', 'a shard belongs to no group yet: run flotilla join first');
}

function ownerProblem({ groups }: ClusterConfig, owners: readonly number[]): Refused | undefined {
  const live = new Set(groups.flatMap(({ gid, leaving }) => (leaving ? [] : gid)));
  const unknown = owners.find((gid) => !live.has(gid));
  if (unknown === undefined) return undefined;
  return refused('bad-request', `group ${unknown} cannot receive shards: run the restore again`);
}

function rangesCreated({ extensions }: ClusterConfig, { id, gid }: RangesCreatedCommand): Decision {
  const creation = extensions?.rangeCreation;
  if (creation?.id !== id || !creation.pending.includes(gid))
    return unchanged(`creation ${id} does not wait for group ${gid}`);
  const pending = creation.pending.filter((each) => each !== gid);
  const cause = `group ${gid} has created its ranges`;
  const rangeCreation = pending.length > 0 ? { ...creation, pending } : undefined;
  return { kind: 'changed', cause, message: cause, extensions: { rangeCreation } };
}

/** No shard may move or split before its group serves it. Replicas can still be replaced. */
export function creationConflict(config: ClusterConfig, change: Changed): Refused | undefined {
  if (config.extensions?.rangeCreation === undefined) return undefined;
  const { shards = [], extensions } = change;
  return shards.some(({ intent }) => intent !== undefined) || extensions?.split !== undefined
    ? refused('split-open', 'a restore is creating its ranges: try again in a moment', 'backoff')
    : undefined;
}
