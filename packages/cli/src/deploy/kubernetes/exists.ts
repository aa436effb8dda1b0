import { lstatSync } from 'node:fs';

/** Unlike `existsSync`, throws if the path cannot be examined, for example without permission. */
export function exists(path: string): boolean {
  try {
    lstatSync(path);
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return false;
    throw error;
  }
}
