import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { Load } from '../load.ts';
import { progress } from '../program.ts';

/** Large data sets are loaded once, and kept for later rounds and runs. */

export function dataSetOf(parent: string, system: string, { keys }: Load): string {
  return join(parent, `${system}-${keys}-keys`);
}

/** Calls `load` unless an earlier call has completed for this directory. */
export async function loadOnce(directory: string, load: () => Promise<void>): Promise<void> {
  const marker = join(directory, 'loaded');
  if (existsSync(marker)) return;
  progress(`loading ${basename(directory)}`);
  rmSync(directory, { recursive: true, force: true });
  mkdirSync(directory, { recursive: true });
  await load();
  writeFileSync(marker, '');
}
