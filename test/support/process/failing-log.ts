// Loaded into a store with `--import`. Writes of the log fail with ENOSPC while the file `FULL_DISK_MARKER` exists.
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';

const marker = process.env.FULL_DISK_MARKER ?? '';
const write = fs.write as (...given: unknown[]) => void;

function failingWrite(...given: unknown[]): void {
  const isOutput = given[0] === 1 || given[0] === 2;
  if (isOutput || !fs.existsSync(marker)) write(...given);
  else {
    const failure = Object.assign(new Error('ENOSPC: no space left on device, write'), { code: 'ENOSPC' });
    setImmediate(given.at(-1) as (failure: Error) => void, failure);
  }
}

fs.write = failingWrite as typeof fs.write;
syncBuiltinESMExports();
