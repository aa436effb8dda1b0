// Setup for tests on virtual time. Backups compress their pages on Node's thread pool, and virtual time would advance
// meanwhile by an amount that depends on the machine. These functions finish within the current turn instead.
import { syncBuiltinESMExports } from 'node:module';
import { callbackify } from 'node:util';
import zlib, { type BrotliOptions } from 'node:zlib';

function inline(work: (input: Uint8Array, options: BrotliOptions) => Uint8Array): unknown {
  return callbackify(async (input: Uint8Array, options: BrotliOptions) => work(input, options));
}

Object.assign(zlib, {
  brotliCompress: inline(zlib.brotliCompressSync),
  brotliDecompress: inline(zlib.brotliDecompressSync),
});
syncBuiltinESMExports();
