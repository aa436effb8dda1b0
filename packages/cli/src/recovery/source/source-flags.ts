import type { Flags, OptionsOf } from '../../framework/flags.ts';
import { destinationFlags } from '../destination/destination-flags.ts';

/** The flags that `openSource` reads. Every command that takes data from a backup has all of them. */
export const sourceFlags = {
  id: ['--id <id>', 'read this backup or restore point instead of the latest state'],
  at: ['--at <time>', 'read the last restore point at or before 2026-01-15T14:30:00Z, "10m ago" or latest'],
  timeline: ['--timeline <name>', 'the timeline to read if there are several: its name or its cluster ID'],
  verifyKey: ['--verify-key <file>', 'require a signature by this public key'],
  ...destinationFlags,
} as const satisfies Flags;
export type SourceSelection = OptionsOf<typeof sourceFlags>;
