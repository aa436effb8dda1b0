import { quote } from '@flotilla/base';
import { CommandFailure } from '../../framework/failure.ts';
import { type Flags, needing, type OptionsOf } from '../../framework/flags.ts';
import { sourceFlags } from '../source/source-flags.ts';

export const placementFlags = {
  skipPlacement: ['--skip-placement', "ignore the backup's placement rules; keys may reach any region"],
} as const satisfies Flags;

export const clusterFlags = {
  skipAuth: ['--skip-auth', "omit the backup's users and roles, and do not enable access control"],
  revisionFloor: [
    '--revision-floor <n>',
    'new versions exceed this number (default: the time in microseconds)',
    { parse: floorOf },
  ],
} as const satisfies Flags;

export const takeOverFlags = {
  takeOver: [
    '--take-over',
    'record that this cluster replaces the former primary, whose archiver then demotes it',
  ],
} as const satisfies Flags;

export const recordFlags = {
  force: ['--force', 'take over although the former primary may be running'],
  signKey: ['--sign-key <file>', 'sign the succession record with the private key of the backups'],
} as const satisfies Flags;

export const prefixFlags = {
  toPrefix: ['--to-prefix <prefix>', 'write the keys under this prefix instead'],
  overwrite: ['--overwrite', 'also reset the keys whose value or expiry differs from the backup'],
  deleteExtra: ['--delete-extra', 'also delete the keys that are not in the backup'],
  queues: ['--queues', 'also restore the work queues; jobs that were completed since then run again'],
  skipQueues: ['--skip-queues', 'reset keys but not the work queues; completed jobs lose their effects'],
  resetRequestIds: [
    '--reset-request-ids',
    'also reset the request IDs that start with the prefix; others stay applied',
  ],
  keepRequestIds: [
    '--keep-request-ids',
    'do not repeat later requests; their changes to these keys stay lost',
  ],
  plan: ['--plan', 'dry run; show what would change'],
  all: ['--all', 'allow an empty prefix, which matches every key'],
  hex: ['--hex', 'the prefixes are hexadecimal'],
} as const satisfies Flags;

function floorOf(text: string): number {
  if (/^\d+$/.test(text) && Number.isSafeInteger(Number(text))) return Number(text);
  throw new CommandFailure(`--revision-floor: ${quote(text)} is not a whole number below 2^53`);
}

export const restoreFlags = {
  ...sourceFlags,
  ...clusterFlags,
  ...placementFlags,
  ...takeOverFlags,
  prefix: ['--prefix <prefix>', 'create the missing keys with this prefix in a cluster that is in use'],
  ...needing('--prefix', prefixFlags),
  ...needing('--take-over', recordFlags),
} as const satisfies Flags;

/** The options of `restore --prefix`. */
export type PrefixOptions = OptionsOf<typeof restoreFlags> & { readonly prefix: string };
