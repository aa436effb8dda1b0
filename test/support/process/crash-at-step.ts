// Imported as `crash-at-step.ts?N`, it kills the process before its Nth commit or replacement of the identity file.
import fs from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { DiskStateStore, SegmentedLogStore } from '@flotilla/storage';

let stepsLeft = Number(new URL(import.meta.url).search.slice(1));

function count(owner: object, method: string, isStep = (_args: unknown[]): boolean => true): void {
  const original = Reflect.get(owner, method);
  Reflect.set(owner, method, function (this: unknown, ...args: unknown[]) {
    if (isStep(args) && --stepsLeft === 0) process.kill(process.pid, 'SIGKILL');
    return Reflect.apply(original, this, args);
  });
}

// The storage renames other files in the background, at times that differ between runs.
count(fs, 'rename', ([, to]) => String(to).endsWith('identity.json'));
count(DiskStateStore.prototype, 'commit');
count(SegmentedLogStore.prototype, 'commit');
syncBuiltinESMExports();
