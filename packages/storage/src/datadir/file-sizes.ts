import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { RESERVE_FILE } from './disk-reserve.ts';
import { segmentedLogPath } from './log-directory.ts';
import { TABLES } from './sentinel.ts';

/** Measures the files of a data directory, except the tables. Those can be thousands, and the state knows their size. */
export function fileSizesOf(directory: string): { log: number; reserve: number; other: number } {
  const reserve = fileBytes(join(directory, RESERVE_FILE));
  const catalog = fileBytes(join(directory, TABLES, 'data.mdb'));
  const other = filesBytes(directory) + filesBytes(join(directory, 'discarded')) + catalog;
  return { log: filesBytes(segmentedLogPath(directory)), reserve, other: Math.max(0, other - reserve) };
}

function filesBytes(directory: string): number {
  return orZero(() =>
    readdirSync(directory).reduce((sum, name) => sum + fileBytes(join(directory, name)), 0),
  );
}

function fileBytes(path: string): number {
  return orZero(() => {
    const stats = statSync(path);
    return stats.isFile() ? stats.size : 0;
  });
}

/** Files come and go meanwhile, and a measurement must not stop the store. */
function orZero(measure: () => number): number {
  try {
    return measure();
  } catch {
    return 0;
  }
}
