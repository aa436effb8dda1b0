import { execFileSync } from 'node:child_process';
import { describe, expect, test } from 'vitest';
import { releaseFreePages } from './allocator.ts';

const MIB = 1024 * 1024;
const HAS_GLIBC = 'glibcVersionRuntime' in (process.report.getReport() as { header: object }).header;

/** Prints how many MiB a new process returns when it frees 95 of 100 blocks of 1 MiB. A transfer frees one at once. */
const FREE_BLOCKS = `
  import { setAllocatorThresholds } from '${new URL('./allocator.ts', import.meta.url)}';
  if (process.argv[1] === 'set') setAllocatorThresholds();
  // By default, glibc then no longer maps smaller blocks separately.
  new ArrayBuffer(8 * ${MIB}).transfer(0);
  const blocks = Array.from({ length: 100 }, () => new Uint8Array(${MIB}).fill(1).buffer);
  const bytesBefore = process.memoryUsage.rss();
  for (const [at, block] of blocks.entries()) if (at % 20 !== 19) block.transfer(0);
  console.log((bytesBefore - process.memoryUsage.rss()) / ${MIB});
`;

function returnedMiB(mode: 'set' | 'default', env = {}): number {
  const args = ['--input-type=module', '--eval', FREE_BLOCKS, mode];
  return Number(execFileSync(process.execPath, args, { env, encoding: 'utf8' }));
}

describe.runIf(HAS_GLIBC)('the allocator', () => {
  test('returns the free pages between blocks that are in use', () => {
    // These blocks are too small to be mapped separately.
    const blocks = Array.from({ length: 3_000 }, () => new Uint8Array(60_000).fill(1).buffer);
    for (const [at, block] of blocks.entries()) if (at % 20 !== 19) block.transfer(0);
    const bytesBefore = process.memoryUsage.rss();
    releaseFreePages();
    expect(bytesBefore - process.memoryUsage.rss()).toBeGreaterThan(100 * MIB);
    expect(blocks.filter((block) => !block.detached)).toHaveLength(150);
  });

  test('returns large blocks at once if a running process sets its thresholds', () => {
    expect(returnedMiB('default')).toBeLessThan(20);
    expect(returnedMiB('set')).toBeGreaterThan(80);
  });

  test('keeps a threshold that the environment has set', () => {
    expect(returnedMiB('set', { MALLOC_MMAP_THRESHOLD_: `${16 * MIB}` })).toBeLessThan(20);
  });
});
