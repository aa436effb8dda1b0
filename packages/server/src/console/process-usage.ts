import { residentBytes } from '../memory/resident.ts';

/** Returns the CPU time and resident memory of this process. */
export function processUsage(): { readonly cpuMs: number; readonly memoryBytes: number } {
  const { user, system } = process.cpuUsage();
  return { cpuMs: (user + system) / 1_000, memoryBytes: residentBytes() };
}
