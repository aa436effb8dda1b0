import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';

// A preload. While the file SLOW_READS exists, each read of a table takes 1 ms longer, and adds a byte to DELAYED_READS.

const { SLOW_READS: flag = '', DELAYED_READS: delays = '' } = process.env;
const DELAY_MS = 1;
const neverNotified = new Int32Array(new SharedArrayBuffer(4));

function countIfSlow(fd: number): boolean {
  const isSlow = fs.existsSync(flag) && fs.readlinkSync(`/proc/self/fd/${fd}`).endsWith('.table');
  if (isSlow) fs.appendFileSync(delays, '.');
  return isSlow;
}

fs.readSync = new Proxy(fs.readSync, {
  apply(read, self, args): number {
    if (countIfSlow(args[0])) Atomics.wait(neverNotified, 0, 0, DELAY_MS);
    return Reflect.apply(read, self, args);
  },
});
fs.read = new Proxy(fs.read, {
  apply(read, self, args): void {
    const delayed = (...results: unknown[]): void => void setTimeout(args.at(-1), DELAY_MS, ...results);
    Reflect.apply(read, self, countIfSlow(args[0]) ? args.with(-1, delayed) : args);
  },
});
syncBuiltinESMExports();
