import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/**
 * Makes Git ignore an empty directory that is about to receive keys or data. A directory with files is left as it is,
 * because it may be the user's project.
 */
export function ignoreInGit(directory: string): void {
  try {
    if (readdirSync(directory).length === 0)
      writeFileSync(join(directory, '.gitignore'), '*\n', { flag: 'wx', mode: 0o600 });
  } catch {
    // Another process has been first, or the caller's own write will report the cause.
  }
}
