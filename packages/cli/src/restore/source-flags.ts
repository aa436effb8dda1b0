import { destinationFlags } from '../backup/destination-flags.ts';
import type { Flags } from '../flags.ts';

/** The flags that `openSource` reads. Every command that takes data from a backup has all of them. */
export const sourceFlags: Flags = {
  id: ['--id <id>', 'the backup to read (default: the latest)'],
  verifyKey: ['--verify-key <file>', 'require a signature by this public key'],
  ...destinationFlags,
};
