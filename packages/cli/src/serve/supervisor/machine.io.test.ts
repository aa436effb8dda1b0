import { type ChildProcess, spawn } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { PassThrough } from 'node:stream';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Output } from '../../framework/output.ts';
import { Machine } from './machine.ts';

vi.mock('node:child_process');

class FakeChild extends EventEmitter {
  readonly stdout = new PassThrough();
  readonly kill = vi.fn();
}

function start() {
  vi.useFakeTimers({ toFake: ['setTimeout', 'performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const children = { a: [] as FakeChild[], b: [] as FakeChild[] };
  vi.mocked(spawn).mockImplementation((_file, args) => {
    const child = new FakeChild();
    children[args.includes('a') ? 'a' : 'b'].unshift(child);
    return child as unknown as ChildProcess;
  });
  const stores = ['a', 'b'].map((id) => ({ id, address: '', data: '', args: [id] }));
  const stdout = new PassThrough().resume();
  const output = new Output({ json: true, stdout, stderr: new PassThrough() });
  return { ...children, stdout, running: new Machine(stores, 8_000, output).run() };
}

function exitRepeatedly(children: readonly FakeChild[], code: number, pauseMs: number): void {
  children[0]?.stdout.emit('data', '{"event":"ready"}\n');
  for (let round = 0; round < 20; round++) {
    children[0]?.emit('exit', code);
    vi.advanceTimersByTime(pauseMs);
  }
}

test('a store stays down after ten failures in ten minutes, and the supervisor exits with the last one', async () => {
  const { a, b, running } = start();
  exitRepeatedly(a, 70, 5_000);
  expect(a).toHaveLength(10);
  expect(b[0]?.kill).not.toHaveBeenCalled();
  exitRepeatedly(b, 0, 5_000);
  exitRepeatedly(b, 70, 70_000);
  expect(b).toHaveLength(41);
  exitRepeatedly(b, 70, 5_000);
  await expect(running).rejects.toMatchObject({ exitCode: 70 });
});

test('a store that fails before it is ready stays down alone', async () => {
  const { a, b, running } = start();
  a[0]?.emit('exit', 70);
  vi.advanceTimersByTime(60_000);
  expect([a.length, b[0]?.kill.mock.calls]).toEqual([1, []]);
  b[0]?.emit('exit', 70);
  await expect(running).rejects.toMatchObject({ exitCode: 70 });
});

test('the cause of a failed spawn is reported, and the other store keeps running', async () => {
  const { a, b, stdout, running } = start();
  a[0]?.emit('error', new Error('spawn node EAGAIN'));
  expect(JSON.parse((await once(stdout, 'data'))[0])).toMatchObject({ id: 'a', error: 'spawn node EAGAIN' });
  expect(b[0]?.kill).not.toHaveBeenCalled();
  b[0]?.emit('exit', 70);
  await expect(running).rejects.toMatchObject({ exitCode: 70 });
});

test('a misconfigured store stops the others, and one that does not stop is killed', async () => {
  const { a, b, running } = start();
  a[0]?.stdout.emit('data', '{"event":"listening"}\n');
  a[0]?.emit('exit', 1);
  vi.advanceTimersByTime(22_999);
  expect(b[0]?.kill.mock.calls).toEqual([['SIGTERM']]);
  vi.advanceTimersByTime(1);
  expect(b[0]?.kill).toHaveBeenLastCalledWith('SIGKILL');
  b[0]?.emit('exit', undefined, 'SIGKILL');
  await expect(running).rejects.toThrow('store a ended with exit code 1 before it was ready');
  expect(a).toHaveLength(1);
});
