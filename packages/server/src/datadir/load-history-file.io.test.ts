import { mkdtempSync, rmSync, truncateSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { LoadHistoryFile } from './load-history-file.ts';

test('samples are read back, and a corrupt or unwritable file is only logged', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-history-'));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  const events: string[] = [];
  const open = () => new LoadHistoryFile(directory, { log: (_level, event) => void events.push(event) });
  const samples = [{ hour: 500_000, diskBytes: 2 ** 40, stateBytes: 7, work: 1.5, utilization: 0.25 }];
  const file = open();
  file.save(samples);
  await file.flushed();
  expect([file.stored, open().stored, events]).toEqual([[], samples, []]);

  truncateSync(join(directory, 'load-history'), 20);
  expect(open().stored).toEqual([]);
  rmSync(directory, { recursive: true });
  file.save(samples);
  await file.flushed();
  expect(events).toEqual(['load-history-unreadable', 'load-history-not-saved']);
});
