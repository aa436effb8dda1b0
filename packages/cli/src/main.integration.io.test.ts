import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { ownInvocation, shellLine } from './child-command.ts';

test.skipIf(process.platform === 'win32')('a short final write to a file is an error', () => {
  const cwd = mkdtempSync(join(tmpdir(), 'flotilla-output-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const line = `ulimit -f 1; ${shellLine(ownInvocation(['--help']))} > help.txt`;
  // The limit would also truncate the compile cache.
  const env = { ...process.env, NODE_DISABLE_COMPILE_CACHE: '1' };
  const { status, stderr } = spawnSync('sh', ['-c', line], { cwd, env, encoding: 'utf8' });
  expect(stderr).toMatch(/^error: the output is incomplete: the file is too large \(EFBIG\)/);
  expect(status).toBe(1);
});

test.skipIf(process.platform !== 'linux')(
  'a command that has failed does not wait for the writer of a named pipe',
  () => {
    const cwd = mkdtempSync(join(tmpdir(), 'flotilla-input-'));
    onTestFinished(() => rmSync(cwd, { recursive: true }));
    // The shell keeps the pipe open until the command has ended.
    const line = `mkfifo pipe; exec 3<>pipe; echo nonsense >&3; exec ${shellLine(ownInvocation(['check', 'pipe']))}`;
    const { status, stderr } = spawnSync('sh', ['-c', line], { cwd, encoding: 'utf8', timeout: 25_000 });
    expect([status, stderr]).toEqual([1, expect.stringMatching(/^error: pipe, line 1: not JSON/)]);
  },
);
