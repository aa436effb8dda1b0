import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { isMainThread } from 'node:worker_threads';

// A preload. While the file STALLED_FLUSHES exists, worker threads cannot finish a table. The log is not affected.

const { STALLED_FLUSHES: flag = '' } = process.env;
const neverSignalled = new Int32Array(new SharedArrayBuffer(4));

if (!isMainThread) {
  fs.fdatasyncSync = new Proxy(fs.fdatasyncSync, {
    apply(sync, self, args): void {
      while (fs.existsSync(flag)) Atomics.wait(neverSignalled, 0, 0, 50);
      Reflect.apply(sync, self, args);
    },
  });
  syncBuiltinESMExports();
}
