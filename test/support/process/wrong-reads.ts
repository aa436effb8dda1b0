import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';

// A preload. While the file WRONG_READS exists, the end of each cached log segment reads as zeros. So do some small reads
// of the log and the catalog, each of which adds a byte to CHANGED_READS.

const { WRONG_READS: flag = '', CHANGED_READS: changes = '' } = process.env;
const BLOCK_BYTES = 4_096;
/** Long enough that a repeated read is correct. */
const PERIOD = 13;
let reads = 0;

fs.readFileSync = new Proxy(fs.readFileSync, {
  apply(read, self, args): unknown {
    const bytes = Reflect.apply(read, self, args);
    return String(args[0]).endsWith('.wal') && fs.existsSync(flag) ? bytes.fill(0, BLOCK_BYTES) : bytes;
  },
});
fs.readSync = new Proxy(fs.readSync, {
  apply(read, self, args): number {
    const count: number = Reflect.apply(read, self, args);
    const [fd, into] = args;
    const isEligible =
      into.length <= BLOCK_BYTES &&
      fs.existsSync(flag) &&
      /\.(wal|mdb)$/.test(fs.readlinkSync(`/proc/self/fd/${fd}`));
    if (isEligible && ++reads % PERIOD === 0) {
      into.fill(0);
      fs.appendFileSync(changes, '.');
    }
    return count;
  },
});
syncBuiltinESMExports();
