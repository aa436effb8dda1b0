// Reads the metrics, CPU time and memory usage of a store process.
import { readFileSync } from 'node:fs';
import type { DevStore } from '../../test/process/harness/cluster.ts';

/** Returns anonymous resident memory, which excludes the reclaimable pages of mapped data files. */
export function memoryMiB({ pid }: Pick<DevStore, 'pid'>): number {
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
export async function metricsOf({ address }: Pick<DevStore, 'address'>): Promise<(name: string) => number> {
  const lines = (await (await fetch(`http://${address}/metrics`)).text()).split('\n');
  return (name) =>
    lines.reduce((sum, line) => sum + (line.startsWith(name) ? Number(line.split(' ').at(-1)) : 0), 0);
}

/** Describes how many read batches were served under a lease, without a heartbeat round. */
export async function leaseShareText(stores: readonly DevStore[]): Promise<string> {
  const metrics = await Promise.all(stores.map(metricsOf));
  const total = (name: string): number => metrics.reduce((sum, of) => sum + of(name), 0);
  const batches = total('flotilla_read_batches_total');
  const leased = total('flotilla_read_batches_total{basis="lease"}');
  return `${leased} of ${batches} batches of reads were answered under a lease`;
}
