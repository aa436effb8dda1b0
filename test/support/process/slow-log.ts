import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';

// A preload. While the file SLOW_LOG exists, each write of the log is delayed by the milliseconds that the file contains.

const { SLOW_LOG: flag = '' } = process.env;

function delayMs(): number {
  try {
    return fs.existsSync(flag) ? Number(fs.readFileSync(flag, 'utf8')) : 0;
  } catch {
    return 0; // The file was just removed.
  }
}

fs.write = new Proxy(fs.write, {
  apply(write, self, args): void {
    const ms = args[0] > 2 ? delayMs() : 0;
    if (ms > 0) setTimeout(() => Reflect.apply(write, self, args), ms);
    else Reflect.apply(write, self, args);
  },
});
syncBuiltinESMExports();
