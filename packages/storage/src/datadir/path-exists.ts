import { statSync } from 'node:fs';

/** Whether a path exists. Unlike `existsSync`, it throws if the file system cannot tell. */
export function pathExists(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false }) !== undefined;
}
