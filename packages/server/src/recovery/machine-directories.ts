import { realpathSync } from 'node:fs';
import { DataDirectoryError, pathExists, requireIdentity } from '@flotilla/storage';
import { processDirectories } from '../config/process-names.ts';

/** Adds the other stores of `--processes` to the survivors. A recovery without them would fence them. */
export async function withProcessDirectories(paths: readonly string[]): Promise<string[]> {
  const named = paths.filter((path) => pathExists(path)).map((path) => realpathSync(path));
  const all = [...paths];
  for (const { path } of paths.flatMap(processDirectories))
    if ((await hasJoined(path)) && !named.includes(realpathSync(path))) all.push(path);
  return all;
}

async function hasJoined(path: string): Promise<boolean> {
  try {
    await requireIdentity(path);
    return true;
  } catch (error) {
    if (error instanceof DataDirectoryError && error.problem === 'no-store') return false;
    throw error;
  }
}
