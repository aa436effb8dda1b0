import { setFlagsFromString } from 'node:v8';
import { isMemorySmall } from '../config/memory.ts';

/** The version of V8 in Node.js 26. V8 prints an error for a flag that it does not have. */
const KNOWN_V8 = '14.6.';

/** Takes a version such as `14.6.202.34-node.20`. */
export function hasCollectionFlag(v8Version: string): boolean {
  return v8Version.startsWith(KNOWN_V8);
}

/**
 * Otherwise V8 runs a full collection after every 64 MiB of buffers, even if most were freed. A small
 * container needs those collections (docs/internals/memory.md#small-containers).
 */
export function collectLessOften(): void {
  if (isMemorySmall() || !hasCollectionFlag(process.versions.v8)) return;
  setFlagsFromString('--external-memory-accounted-in-global-limit');
}
