import { realpathSync } from 'node:fs';
import { DataDirectoryError, pathExists, requireIdentity } from '@flotilla/storage';
import { savedConfig } from '@flotilla/store';
import { processDirectories } from '../config/process-names.ts';
import { readJournal } from './markers.ts';
import { withOfflineDirectory } from './offline-directory.ts';

/** Adds the other stores of `--processes` to the survivors. A recovery without them would fence them. */
export async function withProcessDirectories(paths: readonly string[]): Promise<string[]> {
  const named = paths.filter((path) => pathExists(path)).map((path) => realpathSync(path));
  const all = [...paths];
  for (const first of paths) {
    const others: string[] = [];
    for (const { path } of processDirectories(first))
      if ((await hasJoined(path)) && !named.includes(realpathSync(path))) others.push(path);
    if (others.length > 0) all.push(...(await withoutForgotten(others, first)));
  }
  return all;
}

/**
 * Omits each store that has no replicas and is missing from a newer config of the machine's first store. Such a store
 * no longer runs, so a recovery must not give it a group.
 */
async function withoutForgotten(paths: readonly string[], first: string): Promise<readonly string[]> {
  try {
    const config = await withOfflineDirectory(first, ({ store }) => savedConfig(store));
    const kept: string[] = [];
    for (const path of paths) {
      const { storeId } = await requireIdentity(path);
      const isForgotten =
        !config.stores.some((store) => store.storeId === storeId) &&
        readJournal(path) === undefined &&
        (await withOfflineDirectory(
          path,
          ({ store }) =>
            savedConfig(store).number < config.number &&
            store.logStore.damaged().length === 0 &&
            store.logStore.replicas().every(({ removed }) => removed),
        ));
      if (!isForgotten) kept.push(path);
    }
    return kept;
  } catch (error) {
    // A directory that a recovery has finished may be in use again. The recovery itself reports other problems.
    if (error instanceof DataDirectoryError) return paths;
    throw error;
  }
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
