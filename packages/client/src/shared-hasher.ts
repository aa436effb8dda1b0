import { Xxh64 } from '@flotilla/base';
import type { Hasher } from '@flotilla/ports';
import { createWasmHasher } from '@flotilla/transport';

let hasher: Promise<Hasher> | undefined;

/**
 * Returns the hasher of this process. All clients in a process share one hasher, because a WebAssembly instance
 * reserves gigabytes of address space. Without WebAssembly (`--jitless`, `ulimit -v`), a slower implementation
 * computes the same hashes.
 */
export function sharedHasher(): Promise<Hasher> {
  hasher ??= createWasmHasher().catch(() => new Xxh64());
  return hasher;
}
