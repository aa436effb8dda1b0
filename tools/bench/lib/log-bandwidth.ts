import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';

// A preload. A write of the log completes no sooner than LOG_BYTES_PER_SECOND allows.

const bytesPerMs = Number(process.env.LOG_BYTES_PER_SECOND) / 1_000;
/** Unused time that later writes may use. Otherwise a late timer would lower the bandwidth. */
const BURST_MS = 20;
let freeAt = 0;

fs.write = new Proxy(fs.write, {
  apply(write, self, args): void {
    const startedAt = performance.now();
    const paced = (error: Error | null, bytes = 0, ...rest: unknown[]): void => {
      freeAt = Math.max(freeAt, startedAt - BURST_MS) + bytes / bytesPerMs;
      const delayMs = freeAt - performance.now();
      if (delayMs < 1) args.at(-1)(error, bytes, ...rest);
      else setTimeout(args.at(-1), delayMs, error, bytes, ...rest);
    };
    Reflect.apply(write, self, args[0] > 2 ? args.with(-1, paced) : args);
  },
});
syncBuiltinESMExports();
