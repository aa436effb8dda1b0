import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { putEntryHead } from '../table/entries.ts';
import { defaultLsmTuning } from '../tuning.ts';
import type { JobResult } from './jobs.ts';
import { WorkerRunner } from './worker-runner.ts';

const BUFFER_BYTES = 8 * 2 ** 20;

it('frees the entries of a write job without waiting for a garbage collection', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-storage-'));
  const runner = new WorkerRunner(directory);
  onTestFinished(async () => {
    await runner.close();
    rmSync(directory, { recursive: true });
  });
  // A transferred buffer still counts for the thread that allocated it.
  const before = process.memoryUsage().arrayBuffers;
  for (let number = 1; number <= 3; number++) {
    const buffer = new Uint8Array(BUFFER_BYTES);
    const entries = buffer.subarray(
      0,
      putEntryHead(
        buffer,
        0,
        { key: Uint8Array.of(1), keyLength: 1, valueLength: 0, formerLength: 0 },
        0,
        false,
        2,
      ),
    );
    const result = await new Promise<JobResult>((resolve) =>
      runner.run(
        { kind: 'write', entries, identity: { number, salt: 1, format: 2 }, shape: defaultLsmTuning },
        resolve,
      ),
    );
    expect(result).toMatchObject({ kind: 'done', written: { info: { entries: 1 } } });
    expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(BUFFER_BYTES / 2);
  }
});
