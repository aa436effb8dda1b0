import { resolve } from 'node:path';
import { Xxh64 } from '@flotilla/base';
import { reachesLog } from '@flotilla/host';
import type { Hasher, LogSink } from '@flotilla/ports';
import {
  type DataDirectory,
  type DirectoryExpectations,
  openDataDirectory,
  type StateSizes,
} from '@flotilla/storage';
import { createWasmHasher, NodeTimers } from '@flotilla/transport';

/** Opens a data directory with real timers and the fastest hasher, which the caller uses too. */
export async function openStorage(
  path: string,
  expectations: DirectoryExpectations,
  log: LogSink,
  sizes: { readonly stateSizes?: StateSizes; readonly entryCacheBytes?: number } = {},
): Promise<{ readonly directory: DataDirectory; readonly timers: NodeTimers; readonly hasher: Hasher }> {
  // An application may change its working directory later.
  const fixedPath = expectations.isLibrary === true ? resolve(path) : path;
  // WebAssembly reserves gigabytes of address space, which `ulimit -v` may not allow.
  const hasher = await createWasmHasher().catch(() => new Xxh64());
  const timers = new NodeTimers();
  const directory = await openDataDirectory(fixedPath, expectations, {
    timers,
    hasher,
    log,
    reachesLog,
    ...sizes,
  });
  return { directory, timers, hasher };
}
