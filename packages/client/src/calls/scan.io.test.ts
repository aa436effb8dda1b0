import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';

const PROGRAM = `
  import { GCProfiler } from 'node:v8';
  import { asScan } from ${JSON.stringify(new URL('scan.ts', import.meta.url).href)};

  async function* resultsOf(records) {
    yield* records;
  }
  const oldBytes = ({ heapSpaceStatistics }) =>
    heapSpaceStatistics.find(({ spaceName }) => spaceName === 'old_space').spaceUsedSize;

  const profiler = new GCProfiler();
  profiler.start();
  // These scans allocate 800 MB, which is more than the young generation holds.
  for (let count = 0; count < 100_000; count++) asScan(resultsOf(new Array(1_000).fill(count)));
  const young = profiler.stop().statistics.filter(({ gcType }) => gcType === 'Scavenge');
  console.log(JSON.stringify(young.map(({ beforeGC, afterGC }) => oldBytes(afterGC) - oldBytes(beforeGC))));
`;

test('the records of an ended scan do not reach the old generation', () => {
  // In a shared worker, the collections would depend on the heap and the V8 flags that other tests have left.
  const flags = ['--conditions=flotilla-source', '--max-semi-space-size=16', '--input-type=module'];
  const output = execFileSync(process.execPath, [...flags, '--eval', PROGRAM], { encoding: 'utf8' });
  // The first collections promote the loaded modules.
  const promoted: number[] = JSON.parse(output).slice(2);
  expect(promoted.length).toBeGreaterThan(0);
  expect(promoted.reduce((sum, bytes) => sum + bytes)).toBeLessThan(20_000_000);
});
