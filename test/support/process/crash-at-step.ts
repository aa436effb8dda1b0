// Imported as `crash-at-step.ts?N`, it kills the process before its Nth commit or asynchronous rename.
import fs from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { DiskStateStore, SegmentedLogStore } from '@flotilla/storage';

let stepsLeft = Number(new URL(import.meta.url).search.slice(1));

function count(owner: object, method: string): void {
  const original = Reflect.get(owner, method);
  Reflect.set(owner, method, function (this: unknown, ...args: unknown[]) {
    if (--stepsLeft === 0) process.kill(process.pid, 'SIGKILL');
    return Reflect.apply(original, this, args);
  });
}

count(fs, 'rename');
count(DiskStateStore.prototype, 'commit');
count(SegmentedLogStore.prototype, 'commit');
syncBuiltinESMExports();
