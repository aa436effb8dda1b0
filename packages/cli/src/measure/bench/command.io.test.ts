import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Db, UnavailableError } from '@flotilla/client';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { connector } from '../../framework/connect.ts';
import { runInProcess } from '../../testing/run-in-process.ts';
import { Latencies } from './latencies.ts';

let directory: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'flotilla-bench-'));
});
afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
  rmSync(directory, { recursive: true });
});

/** Mocks a cluster whose puts succeed unless `onPut` throws. */
function serve(onPut: (number: number) => void = () => {}): void {
  let puts = 0;
  const put = async (): Promise<void> => {
    await new Promise((resolve) => setImmediate(resolve));
    onPut(++puts);
  };
  const config = () => Promise.reject(new UnavailableError('no leader'));
  vi.spyOn(connector, 'open').mockResolvedValue({
    put,
    admin: { config },
    close: async () => {},
  } as unknown as Db);
}

test('bench prints its result even if --out cannot be written', async () => {
  serve();
  const { code, out, err } = await runInProcess([
    'bench',
    '--duration=100ms',
    '--warmup=0s',
    '--out',
    directory,
  ]);
  expect(out).toMatch(/^put, 128 callers, .* 0 errors/);
  expect([code, err]).toEqual([1, expect.stringContaining(`error: cannot use ${directory}`)]);
});

test.each([
  ['SIGINT', []],
  ['SIGTERM', ['--rate=1000']],
] as const)('bench stops at %s, and reports what it has measured so far', async (signal, more) => {
  serve((number) => number === 3 && process.emit(signal));
  const file = join(directory, 'result.json');
  const words = ['--duration=1h', '--warmup=0s', '--callers=1', '--json', '--out', file, ...more];
  const { code, out, err } = await runInProcess(['bench', ...words]);
  expect([code, JSON.parse(out)]).toMatchObject([1, { errors: 0 }]);
  expect(JSON.parse(out).operations).toBeGreaterThanOrEqual(3);
  expect(JSON.parse(readFileSync(file, 'utf8')).result).toEqual(JSON.parse(out));
  expect(err).toMatch(/"FLOTILLA_ABORTED".*stopped by a signal: the result is partial/);
});

test('bench reports no result if stopped during warm-up', async () => {
  serve((number) => number === 3 && process.emit('SIGINT'));
  const file = join(directory, 'result.json');
  const { code, out, err } = await runInProcess(['bench', '--warmup=1h', '--out', file]);
  expect([code, out, existsSync(file)]).toEqual([1, '', false]);
  expect(err).toContain('stopped by a signal during warm-up: nothing was measured');
});

test('a progress line includes the errors of that second, if any', async () => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  serve((number) => {
    if (number <= 2) throw new UnavailableError('no leader');
    if (number <= 4) vi.advanceTimersByTime(1_000);
    else process.emit('SIGINT');
  });
  const { err } = await runInProcess(['bench', '--duration=1h', '--warmup=0s', '--callers=1']);
  expect(err).toMatch(/^1 s: 0 operations, 2 errors, p50 .*\n2 s: 1 operation, p50 /m);
});

test.each([
  ['put', 8, ''],
  ['get', 8, 'warning: these runs differ in their workload: put before, get after\n'],
  ['put', 64, 'warning: these runs differ in their callers: 8 before, 64 after\n'],
])(
  'comparing put with 8 callers to %s with %i warns of any difference',
  async (workload, callers, warning) => {
    const files = [
      { workload: 'put', callers: 8 },
      { workload, callers },
    ].map((run, at) => {
      const file = join(directory, `${at}.json`);
      const result = { ...run, opsPerSecond: 1, errors: 0 };
      writeFileSync(file, JSON.stringify({ result, latencies: new Latencies().encode() }));
      return file;
    });
    for (const form of [[], ['--json']]) {
      const ran = await runInProcess(['bench', '--compare', files.join(','), ...form]);
      expect(ran).toMatchObject({ code: 0, err: warning });
    }
  },
);
