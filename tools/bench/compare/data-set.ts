import { existsSync, globSync, mkdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { Load } from '../lib/load.ts';
import { progress } from '../lib/program.ts';
import { type Records, randomRecords } from './records.ts';

/** Large data sets are loaded once, and kept for later rounds and runs. */

export function dataSetOf(
  parent: string,
  system: string,
  load: Load,
  records: Records = randomRecords(load),
): string {
  return join(parent, `${system}-${load.keys}-${records.name}`);
}

/** The size of all tables of a stopped cluster. */
export function tableBytes(directory: string): number {
  const tables = globSync('**/*.table', { cwd: directory });
  return tables.reduce((sum, table) => sum + statSync(join(directory, table)).size, 0);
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
