import { type ChildProcess, spawn } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Output } from '../../framework/output.ts';
import { DevCluster } from './cluster.ts';
import { planDev } from './plan.ts';

vi.mock('node:child_process');

/** Exits when its stdin closes, like a store. */
class FakeChild extends EventEmitter {
  readonly stdin = new PassThrough().on('finish', () => this.emit('exit', 0));
  readonly stdout = new PassThrough();
}

test("the cluster shuts down with an error if a restarting store's log cannot be opened", async () => {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-supervisor-'));
  vi.useFakeTimers({ toFake: ['setTimeout'] });
  onTestFinished(() => {
    vi.useRealTimers();
    rmSync(directory, { recursive: true });
  });
  const [s1, s2] = [new FakeChild(), new FakeChild()];
  for (const child of [s1, s2]) vi.mocked(spawn).mockReturnValueOnce(child as unknown as ChildProcess);
  const logDirectory = join(directory, 'logs');
  const running = new DevCluster({
    plan: planDev({ directory, stores: 2, port: 7401, groups: 1, shards: 1 }),
    logDirectory,
    restart: true,
    temporaryDirectory: undefined,
    output: new Output({ json: false, stdout: new PassThrough(), stderr: new PassThrough() }),
    banner: [],
    open: () => new Promise(() => {}),
  }).run();
  const received = once(s2.stdout, 'data');
  s2.stdout.write('{"event":"listening"}\n');
  await received;

  rmSync(logDirectory, { recursive: true });
  writeFileSync(logDirectory, '');
  s2.emit('exit', undefined, 'SIGKILL');
  vi.runOnlyPendingTimers();

  const why = `cannot use ${logDirectory}: the file already exists (EEXIST)`;
  await expect(running).rejects.toMatchObject({
    exitCode: 1,
    message: expect.stringContaining(`store s2 could not be restarted: ${why}`),
  });
  expect(s1.stdin.writableEnded).toBe(true);
});
