import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { isMainThread } from 'node:worker_threads';

// A preload. While the file FAILING_MERGES exists, worker threads cannot read tables. Each failure adds a byte to FAILED_READS.

const { FAILING_MERGES: flag = '', FAILED_READS: failures = '' } = process.env;

if (!isMainThread) {
  fs.readSync = new Proxy(fs.readSync, {
    apply(read, self, args): number {
      const fails = fs.existsSync(flag) && fs.readlinkSync(`/proc/self/fd/${args[0]}`).endsWith('.table');
      if (!fails) return Reflect.apply(read, self, args);
      fs.appendFileSync(failures, '.');
      throw Object.assign(new Error('EIO: injected read error'), { code: 'EIO', syscall: 'read' });
    },
  });
  syncBuiltinESMExports();
}
