import type { Flags, OptionsOf } from '../../framework/flags.ts';
import { destinationFlags } from '../destination/destination-flags.ts';
import { clusterFlags, placementFlags } from '../restore/flags.ts';
import { sourceFlags } from '../source/source-flags.ts';

export const standbyFlags = {
  timeline: sourceFlags.timeline,
  resync: ['--resync', 'first resync a demoted cluster, or a standby that cannot continue'],
  former: ['--former <dest>', "in a resync, the former primary's destination, if it is another one"],
  primary: ['--primary <cluster-id>', 'in a resync, the cluster to follow, if it is no recorded successor'],
  plan: ['--plan', 'dry run; show the restore point, what would be lost, and the next command'],
  acceptLoss: [
    '--accept-loss',
    'promote although the primary may have later writes, or resync although no backup has the last writes of this cluster',
  ],
  takeOver: [
    '--take-over',
    'replace the former primary, whose archiver then demotes it; without it, --accept-loss gives a drill',
  ],
  replaces: ['--replaces <cluster-id>', 'the former primary (default: the cluster that the data came from)'],
  signKey: ['--sign-key <file>', 'sign the succession record with the private key of the backups'],
  id: ['--id <id>', 'the restore point of the new primary, if later ones are given up (default: the last)'],
  revisionFloor: clusterFlags.revisionFloor,
  verifyKey: sourceFlags.verifyKey,
  skipAuth: ['--skip-auth', "omit the primary's users and roles, and do not require access control"],
  keepUsers: ['--keep-users', "keep the standby's own users although the primary may have revoked them"],
  ...placementFlags,
  undo: ['--undo', 'open a demoted cluster again; safe only if no standby has been promoted'],
  force: [
    '--force',
    'close a cluster without its archiver or destination, take over from a primary that may be running or without the destination, or undo although the destination is unreachable or records a takeover',
  ],
  ...destinationFlags,
} as const satisfies Flags;
export type StandbyCommandOptions = OptionsOf<typeof standbyFlags>;
