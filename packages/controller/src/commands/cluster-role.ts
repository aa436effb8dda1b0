import { type ClusterConfig, clusterFormat, features, supports } from '@flotilla/wire';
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

function recordRole(config: ClusterConfig, { role, claim, shardCount }: ClusterRole): Decision {
  const { extensions } = config;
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
  // The backups of a demoted cluster do not contain the data that it loads as a standby.
  const endsBackups = role === 'standby' && supports(clusterFormat(config), 'resync');
  return {
    kind: 'changed',
    cause,
    message: cause,
    extensions: {
      standby: { role, claim, shardCount },
      split,
      ...(endsBackups && { lastBackup: undefined }),
    },
  };
}
