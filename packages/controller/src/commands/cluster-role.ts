import { type ClusterConfig, clusterFormat, features } from '@flotilla/wire';
import {
  type ClusterRole,
  clusterRoleFields,
  type Demotion,
  demotionField,
} from '@flotilla/wire/internal/cluster-role';
import { supports } from '@flotilla/wire/internal/versions';
import { type Decision, refused, unchanged } from './decision.ts';
import * as field from './fields.ts';
import type { CommandSpecs } from './spec.ts';

/** Records that the cluster is a standby, is demoted, or serves again. */
export interface RecordRoleCommand extends ClusterRole {
  readonly kind: 'recordRole';
  readonly demotion?: Demotion | undefined;
}

const readRole = field.all(clusterRoleFields);

export const clusterRoleCommands: CommandSpecs<RecordRoleCommand> = {
  recordRole: {
    since: features.standby,
    entryFormat: ({ demotion }) => demotion && features.demotionCauses,
    read: (from, format) => ({
      ...readRole(from),
      ...(supports(format, 'demotionCauses') && {
        demotion: field.optional(demotionField)(from.demotion, 'demotion'),
      }),
    }),
    decide: ({ config }, command) => recordRole(config, command),
  },
};

function recordRole(config: ClusterConfig, command: RecordRoleCommand): Decision {
  const { role, claim, shardCount } = command;
  const demotion = role === 'demoted' ? command.demotion : undefined;
  const { extensions } = config;
  const last = extensions?.standby;
  // An archiver adds the successor under the claim that it has read, so it cannot overrule a concurrent command.
  const addsSuccessor =
    demotion?.successorId !== undefined && extensions?.demotion?.successorId === undefined;
  if (addsSuccessor && last?.role === role && last.claim === claim) {
    const cause = 'record the successor of the cluster';
    return { kind: 'changed', cause, message: cause, extensions: { demotion } };
  }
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
      demotion,
      split,
      ...(endsBackups && { lastBackup: undefined }),
    },
  };
}
