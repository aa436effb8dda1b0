import { accessSync, constants, existsSync } from 'node:fs';
import { dirname, resolve } from 'node:path';

/** A recursive `mkdir` reports a read-only file system as `ENOENT`. Returns the true error, or else the argument. */
export function mkdirCause(error: Error): Error {
  const { code, syscall, path } = error as NodeJS.ErrnoException;
  if (code !== 'ENOENT' || syscall !== 'mkdir' || path === undefined) return error;
  let parent = resolve(path);
  while (!existsSync(parent)) parent = dirname(parent);
  try {
    accessSync(parent, constants.W_OK);
    return error;
  } catch (cause) {
    return Object.assign(cause as Error, { path });
  }
}
