import { statSync } from 'node:fs';

/** Unlike `existsSync`, it throws if the file system cannot tell. */
export function pathExists(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false }) !== undefined;
}
