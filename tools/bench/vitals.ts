// What a store process tells of itself, and what the system tells of it.
import { readFileSync } from 'node:fs';
import type { DevStore } from '../../test/process/harness/cluster.ts';

/** What a process holds of its own: the pages of data files, which the system takes back at will, are left out. */
export function memoryMiB({ pid }: DevStore): number {
  const kibibytes = Number(/^RssAnon:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]);
  return Math.round(kibibytes / 1024);
}

/** Reads its metrics once. The function adds up the lines that begin with a name. */
export async function metricsOf({ address }: DevStore): Promise<(name: string) => number> {
  const lines = (await (await fetch(`http://${address}/metrics`)).text()).split('\n');
  return (name) =>
    lines.reduce((sum, line) => sum + (line.startsWith(name) ? Number(line.split(' ').at(-1)) : 0), 0);
}

/** In words: how many of the reads of these stores so far needed no round of their own. */
export async function leaseShareText(stores: readonly DevStore[]): Promise<string> {
  const metrics = await Promise.all(stores.map(metricsOf));
  const total = (name: string): number => metrics.reduce((sum, of) => sum + of(name), 0);
  const batches = total('flotilla_read_batches_total');
  const leased = total('flotilla_read_batches_total{basis="lease"}');
  return `${leased} of ${batches} batches of reads were answered under a lease`;
}
