// Measures the memory and the proposal rate of one node of `flotilla/raft` during a backup, and then a restore.
//
//   npm run bench -- raft-backup
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { randomValue } from '../../../packages/cli/src/measure/bench/random.ts';
import { openRaft, restoreRaft, type State } from '../../../packages/library/src/index.ts';
import { temporaryDirectory } from '../../../test/support/process/resources.ts';
import { withCleanUp } from '../lib/clean-up.ts';
import { warmUp } from '../lib/closed-loop.ts';
import { bytesOf, positiveOption, printLine, printTable, progress, readOptions } from '../lib/program.ts';
import { rounded } from '../lib/ratios.ts';

const options = readOptions('Measures one node of flotilla/raft before and during a backup.', {
  state: { fallback: '1GB', help: 'size of the state' },
  value: { fallback: '16KB', help: 'size of its values' },
  seconds: { fallback: '10', help: 'length of the warm-up, and of the measurement before the backup' },
});
const [stateBytes, valueBytes] = [bytesOf(options.state), bytesOf(options.value)];
const baselineMs = 1_000 * positiveOption(options, 'seconds');
const LOAD = { callers: 16, keys: 100_000, valueBytes: 128 };
const FILL_CALLERS = 256;
const SAMPLE_MS = 10;
const machine = {
  applyVersion: 1,
  apply: (state: State<Uint8Array>, [key, value]: [string, Uint8Array]) => state.put(key, value),
};

type Put = (key: string, bytes: number) => Promise<void>;

/** Proposes commands until the work ends. Returns the cells of a row. */
async function measure(put: Put, work: () => Promise<unknown>): Promise<string[]> {
  const [startMs, startBytes] = [performance.now(), process.memoryUsage.rss()];
  let [isWorking, proposals, maxMs, peakBytes] = [true, 0, 0, startBytes];
  const sampler = setInterval(() => {
    peakBytes = Math.max(peakBytes, process.memoryUsage.rss());
  }, SAMPLE_MS);
  const callers = Array.from({ length: LOAD.callers }, async () => {
    while (isWorking) {
      const sentMs = performance.now();
      await put(`load-${proposals++ % LOAD.keys}`, LOAD.valueBytes);
      maxMs = Math.max(maxMs, performance.now() - sentMs);
    }
  });
  const stop = (): void => {
    isWorking = false;
    clearInterval(sampler);
  };
  await Promise.all([work().finally(stop), ...callers]);
  const seconds = (performance.now() - startMs) / 1_000;
  const memory = [startBytes, peakBytes - startBytes].map((bytes) => `${Math.round(bytes / 2 ** 20)} MiB`);
  return [`${rounded(seconds)} s`, rounded(proposals / seconds), `${rounded(maxMs)} ms`, ...memory];
}

await withCleanUp(async () => {
  const from = join(temporaryDirectory(), 'backup');
  await using node = await openRaft({ ...machine, dataDir: temporaryDirectory() });
  const put: Put = (key, bytes) => node.propose([key, randomValue(bytes)], { timeoutMs: 120_000 });
  progress(`filling ${options.state}`);
  let next = 0;
  await warmUp(FILL_CALLERS, Math.ceil(stateBytes / valueBytes), () =>
    put(`fill-${String(next++).padStart(10, '0')}`, valueBytes),
  );
  progress('measuring');
  await measure(put, () => sleep(baselineMs));
  printTable(
    ['Phase', 'Duration', 'Proposals/s', 'Slowest', 'Resident memory at the start', 'Peak growth'],
    [
      ['Before', ...(await measure(put, () => sleep(baselineMs)))],
      ['Backup', ...(await measure(put, () => node.backup(from)))],
    ],
  );
  await node.close();
  const startMs = performance.now();
  const { bytes } = await restoreRaft({ ...machine, dataDir: temporaryDirectory(), from });
  printLine(
    `Verified and restored ${rounded(bytes / 1e6)} MB in ${rounded((performance.now() - startMs) / 1_000)} s.`,
  );
});
