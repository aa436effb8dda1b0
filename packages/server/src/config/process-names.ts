import { existsSync, readdirSync } from 'node:fs';
import { extname, join } from 'node:path';

/** The IDs and paths of the stores of `--processes`. They are numbered from 1, and the first has the configured names. */

export const PROCESSES_MAX = 32;

/** Inside the first store's directory, because a service or container may be unable to write anywhere else. */
const PARENT = 'processes';

export interface ProcessDirectory {
  readonly number: number;
  readonly path: string;
}

export function processId(id: string, number: number): string {
  return number === 1 ? id : `${id}.${number}`;
}

/** `s1.crt` becomes `s1.2.crt`. */
export function processFile(path: string, number: number): string {
  const extension = extname(path);
  return processId(path.slice(0, path.length - extension.length), number) + extension;
}

export function processDirectory(data: string, number: number): string {
  return number === 1 ? data : join(data, PARENT, `${number}`);
}

/** The existing directories of the stores after the first, in order. */
export function processDirectories(data: string): ProcessDirectory[] {
  const parent = join(data, PARENT);
  return (existsSync(parent) ? readdirSync(parent) : [])
    .filter((name) => /^(?:[2-9]|[1-9]\d)$/.test(name))
    .map((name) => ({ number: Number(name), path: join(parent, name) }))
    .sort((left, right) => left.number - right.number);
}
