import { execFileSync } from 'node:child_process';
import { closeSync, constants, existsSync, openSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, expect, onTestFinished, test } from 'vitest';
import { removeDirectories, temporaryDirectory } from '../../support/process/resources.ts';
import { commandLine, endAll, runShell } from '../../support/process/running.ts';

// A logging failure must never stop or block a store.

afterEach(endAll);
afterAll(removeDirectories);

async function startAndStopWithLog(path: string): Promise<void> {
  const data = join(temporaryDirectory(), 's1');
  const args = ['store', '--id', 's1', '--data', data, '--listen', '127.0.0.1:0', '--bootstrap', 's1'];
  const store = runShell(`${commandLine(args)} 2>${path}`);
  await store.line(/^store s1 is ready/);
  expect(await store.stop()).toEqual({ code: 0, signal: undefined });
}

test.runIf(existsSync('/dev/full'))(
  'a store starts and stops cleanly when its log output cannot be written',
  async () => {
    await startAndStopWithLog('/dev/full');
  },
);

test('a store starts and stops cleanly when its log pipe is full', async () => {
  const path = join(temporaryDirectory(), 'pipe');
  execFileSync('mkfifo', [path]);
  const pipe = openSync(path, constants.O_RDWR | constants.O_NONBLOCK);
  onTestFinished(() => closeSync(pipe));
  expect(() => {
    for (;;) writeSync(pipe, new Uint8Array(4096));
  }).toThrow(/EAGAIN/);
  await startAndStopWithLog(path);
});
