import { type ClusterConfig, features } from '@flotilla/wire';
import { type ClusterRole, clusterRoleFields } from '@flotilla/wire/internal/cluster-role';
import { type Decision, refused, unchanged } from './decision.ts';
import * as field from './fields.ts';
import type { CommandSpecs } from './spec.ts';

/** Records that the cluster is a standby, is demoted, or serves again. */
export interface RecordRoleCommand extends ClusterRole {
  readonly kind: 'recordRole';
}

export const clusterRoleCommands: CommandSpecs<RecordRoleCommand> = {
  recordRole: {
    since: features.standby,
    read: field.all(clusterRoleFields),
    decide: ({ config }, command) => recordRole(config, command),
  },
};

function recordRole({ extensions }: ClusterConfig, { role, claim, shardCount }: ClusterRole): Decision {
  const last = extensions?.standby;
  if (last !== undefined && (claim < last.claim || (claim === last.claim && shardCount <= last.shardCount)))
    return unchanged(`the role of the cluster is ${last.role}`);
  const isClosing = role !== 'primary' && role !== last?.role;
  if (extensions?.doubling !== undefined && isClosing)
    return refused(
      'doubling-open',
      'the shard count is doubling: wait until it has finished; see flotilla status',
    );
  const cause = `set the role of the cluster to ${role}`;
  const open = extensions?.split;
  const split = open && isClosing ? { ...open, cancelling: true } : open;
  return {
    kind: 'changed',
    cause,
    message: cause,
    extensions: { standby: { role, claim, shardCount }, split },
  };
}
