import { spawnSync } from 'node:child_process';
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';

test('a lock file that is not writable is an error that names it, not a crash', () => {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-lock-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  chmodSync(directory, 0o777);
  writeFileSync(join(directory, 'lock.mdb'), '', { mode: 0o444 });
  // Permissions do not apply to root.
  const program = `const { LmdbEnvironment } = await import(process.argv[1]);
    if (process.getuid() === 0) process.setuid(65534);
    new LmdbEnvironment(process.argv[2]);`;
  const args = [
    '--conditions=flotilla-source',
    '-e',
    program,
    join(import.meta.dirname, 'environment.ts'),
    directory,
  ];
  const { status, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' });
  expect([status, stderr]).toEqual([1, expect.stringMatching(/EACCES.*lock\.mdb/)]);
});
