// Reads the metrics, CPU time, memory and disk usage of a store process.
import { execFileSync, spawnSync } from 'node:child_process';
import { globSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { Store } from '../../../test/support/process/server.ts';

/** Returns anonymous resident memory, which excludes the reclaimable pages of mapped data files. */
export function memoryMiB({ pid }: Pick<Store, 'pid'>): number {
  const kibibytes = Number(/^RssAnon:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]);
  return Math.round(kibibytes / 1024);
}

const TICKS_PER_SECOND = 100;

/** Returns the CPU time used by all threads of a process, in ms. */
export function processorMs(pid: number): number {
  const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
  // The process name may contain spaces and parentheses, so parse from the last parenthesis.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return ((Number(fields[11]) + Number(fields[12])) * 1000) / TICKS_PER_SECOND;
}

/** Scrapes the metrics once. The returned function sums the samples that start with a given name. */
export async function metricsOf({ address }: Pick<Store, 'address'>): Promise<(name: string) => number> {
  const lines = (await (await fetch(`http://${address}/metrics`)).text()).split('\n');
  return (name) =>
    lines.reduce((sum, line) => sum + (line.startsWith(name) ? Number(line.split(' ').at(-1)) : 0), 0);
}

export function filesIn(directory: string): string[] {
  return readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => join(parentPath, name));
}

/** The disk space of all files below a directory. Files may be removed meanwhile. */
export function allocatedBytes(directory: string): number {
  return filesIn(directory).reduce(
    (sum, file) => sum + 512 * (statSync(file, { throwIfNoEntry: false })?.blocks ?? 0),
    0,
  );
}

/** Reads the tables of Flotilla and the databases of etcd. A merge may delete a table meanwhile, so failures are ignored. */
export function readIntoPageCache(directory: string): void {
  spawnSync('cat', globSync(['**/*.table', '**/snap/db'], { cwd: directory }), {
    cwd: directory,
    stdio: 'ignore',
  });
}

export function evictFromPageCache(directory: string): void {
  for (const file of filesIn(directory))
    execFileSync('dd', [`if=${file}`, 'iflag=nocache', 'count=0', 'status=none']);
}

/** Bytes that these processes have read from the disk rather than from the page cache. */
export function diskReadBytes(pids: readonly number[]): number {
  const bytesOf = (pid: number): number =>
    Number(/^read_bytes: (\d+)/m.exec(readFileSync(`/proc/${pid}/io`, 'latin1'))?.[1]);
  return pids.reduce((sum, pid) => sum + bytesOf(pid), 0);
}
