import { statSync } from 'node:fs';

/**
 * Returns a function that reads a credential again, so that a running command notices its replacement. While the file is
 * missing or invalid, the function returns the last value.
 */
export function rereading<T>(path: string, read: (path: string) => T, first: T = read(path)): () => T {
  let last = first;
  return () => {
    try {
      // A pipe, as from process substitution in a shell, can be read only once.
      const stats = statSync(path);
      if (stats.isFile() && stats.size > 0) last = read(path);
    } catch {
      // The file is being replaced, or was only provided for the start.
    }
    return last;
  };
}
