import { createRequire } from 'node:module';
import type * as Ffi from 'ffi-rs';

/** Makes the allocator of glibc return freed memory to the system (docs/internals/memory.md#memory-after-a-burst). Node.js does not offer these calls. */

const LIBRARY = 'libc.so.6';

/** Each threshold has a variable, which glibc reads when a process starts, and a parameter of `mallopt`. */
const THRESHOLDS = [
  { variable: 'MALLOC_MMAP_THRESHOLD_', parameter: -3, bytes: 131_072 },
  { variable: 'MALLOC_TRIM_THRESHOLD_', parameter: -1, bytes: 16_777_216 },
] as const;

/** The image and the systemd units have the same values. */
export const allocatorEnvironment: Readonly<Record<string, string>> = Object.fromEntries(
  THRESHOLDS.map(({ variable, bytes }) => [variable, `${bytes}`]),
);

function callLibrary(funcName: string, type: 'I32' | 'U64', paramsValue: number[]): void {
  if (process.platform !== 'linux') return;
  // The package's loader writes a report to find the kind of libc. A report would look up the name of each connected host.
  Object.assign(process.report, { excludeNetwork: true });
  try {
    const loadPackage = createRequire(import.meta.url);
    const { open, load, DataType } = loadPackage('ffi-rs') as typeof Ffi;
    open({ library: LIBRARY, path: LIBRARY });
    const paramsType = paramsValue.map(() => DataType[type]);
    load({ library: LIBRARY, funcName, retType: DataType.I32, paramsType, paramsValue });
  } catch {
    // The allocator is not glibc's, or the package has no build for this processor.
  }
}

/** Sets the thresholds that the environment has not set, where that is possible. */
export function setAllocatorThresholds(): void {
  for (const { variable, parameter, bytes } of THRESHOLDS)
    if (process.env[variable] === undefined) callLibrary('mallopt', 'I32', [parameter, bytes]);
}

/** Returns the free pages in the middle of the allocator's heaps to the system, where that is possible. */
export function releaseFreePages(): void {
  callLibrary('malloc_trim', 'U64', [0]);
}
