import { PassThrough, Readable, Writable } from 'node:stream';
import { type Db, OverloadedError, UnavailableError } from '@flotilla/client';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { connector } from './framework/connect.ts';
import { inputOf, runInProcess } from './testing/run-in-process.ts';

// Runs whole commands against a mock database.

const put = vi.fn<Db['put']>();
const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const record = (key: string): string => JSON.stringify({ key, value: 'v' });

beforeEach(() => {
  put.mockReset().mockResolvedValue({ version: 1 });
  vi.spyOn(connector, 'open').mockResolvedValue({ put, close: async () => {} } as unknown as Db);
});

afterEach(() => {
  vi.restoreAllMocks();
  vi.useRealTimers();
});

describe('U+FFFD, which Node substitutes for invalid UTF-8,', () => {
  test.each([
    [['put', 'caf\ufffd', 'v'], 'the key'],
    [['put', 'k', 'caf\ufffd'], 'the value'],
    [['cas', 'k', 'caf\ufffd', 'v'], 'the expected value'],
    [['scan', 'caf\ufffd'], 'the prefix'],
    [['dump', 'caf\ufffd'], 'the prefix'],
    [['where', 'caf\ufffd'], 'the key'],
  ])('is rejected in %j before connecting', async (argv, what) => {
    const { code, err } = await runInProcess(argv);
    expect(err).toMatch(new RegExp(`^error: ${what} is not UTF-8.*--hex.*--file`));
    expect(code).toBe(1);
    expect(connector.open).not.toHaveBeenCalled();
  });

  test('is accepted in hexadecimal and in load input', async () => {
    await runInProcess(['put', 'efbfbd', '00', '--hex']);
    await runInProcess(['load', '-'], { stdin: inputOf([record('\ufffd')]) });
    expect(put.mock.calls.map(([key]) => key)).toEqual([bytes('\ufffd'), bytes('\ufffd')]);
  });
});

test('an unknown value of an option lists the choices', async () => {
  const { code, err } = await runInProcess(['load', '-', '--ttl-unit', 'none']);
  expect([code, err]).toEqual([1, expect.stringMatching(/ms, s\. See flotilla load --help\.\n$/)]);
});

test('cas passes the TTL', async () => {
  expect((await runInProcess(['cas', 'lock', 'me', 'me', '--ttl', '30s'])).code).toBe(0);
  expect(put).toHaveBeenCalledWith(bytes('lock'), bytes('me'), { ifValue: bytes('me'), ttl: 30_000 });
});

test('a write whose result cannot be printed is not reported as not applied', async () => {
  const full = Object.assign(new Error('no space'), { code: 'ENOSPC' });
  const fullDisk = () => new Writable({ write: (_chunk, _encoding, done) => done(full) });
  const { code, err } = await runInProcess(['put', 'k', 'v', '--json'], { stdout: fullDisk() });
  expect([code, JSON.parse(err).error]).toMatchObject([1, { retry: 'never', outcome: 'unknown' }]);
  const plain = await runInProcess(['put', 'k', 'v'], { stdout: fullDisk() });
  expect(plain.err).toMatch(/the disk is full .* was applied, so do not repeat it\n$/);
});

describe('standard error', () => {
  /** Takes one write in each turn of the event loop. */
  class SlowReader extends Writable {
    readonly lines: string[] = [];
    queuedBytesMax = 0;

    override _write(chunk: Buffer, _encoding: string, done: () => void): void {
      setImmediate(() => {
        this.queuedBytesMax = Math.max(this.queuedBytesMax, this.writableLength);
        this.lines.push(String(chunk));
        done();
      });
    }
  }

  test('delivers every line to a slow reader with bounded buffering', async () => {
    const stderr = new SlowReader();
    const stdin = inputOf(Array.from({ length: 500 }, () => 'nonsense'));
    await runInProcess(['load', '-', '--continue-on-error'], { stdin, stderr });
    expect(stderr.lines).toHaveLength(501);
    expect(stderr.lines.at(-1)).toMatch(/^error: 500 lines of standard input could not be stored/);
    expect(stderr.queuedBytesMax).toBeLessThan(1_000);
  });

  test('does not block exit when closed', async () => {
    const stderr = new Writable({ write: (_chunk, _encoding, done) => done(new Error('EPIPE')) });
    const stdin = inputOf(['nonsense', 'nonsense', record('a')]);
    const { code, out } = await runInProcess(['load', '-', '--continue-on-error'], { stdin, stderr });
    expect([code, out]).toEqual([1, expect.stringMatching(/^stored 1 record /)]);
  });

  test("does not block a store's exit when it is never read", async () => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    const stderr = new Writable({ write: () => void setImmediate(() => vi.runAllTimers()) });
    expect((await runInProcess(['--json', 'store', '--no-such-flag'], { stderr })).code).toBe(1);
  });
});

describe('a load that ends early', () => {
  test.each([new UnavailableError('no leader'), new OverloadedError('the disk is full')])(
    'stops on "$message" despite --continue-on-error, and reports the resume line',
    async (outage) => {
      put.mockResolvedValueOnce({ version: 1 });
      put.mockImplementation(() => new Promise((_resolve, reject) => setImmediate(reject, outage)));
      const records = Array.from({ length: 5_000 }, (_, at) => record(`k${at}`));
      const stdin = inputOf(['nonsense', ...records]);
      const { code, out, err } = await runInProcess(['load', '-', '--continue-on-error', '--json'], {
        stdin,
      });
      expect([code, JSON.parse(out)]).toMatchObject([3, { stored: 1, complete: false, resumeLine: 3 }]);
      expect(put.mock.calls.length).toBeLessThan(records.length);
      const reported = err
        .trimEnd()
        .split('\n')
        .map((line) => JSON.parse(line));
      expect(reported.map(({ line }) => line)).toEqual([1, 3, 4, 5, undefined]);
      expect(reported.at(-1).error.message).toContain('The lines before line 3 have been processed');
    },
  );

  /** Yields these lines and then stays open. */
  function idleAfter(...lines: string[]): PassThrough {
    const stdin = new PassThrough();
    stdin.write(`${lines.join('\n')}\n`);
    return stdin;
  }

  const soon = () => new Promise<{ version: number }>((resolve) => setImmediate(resolve, { version: 1 }));

  test('on Ctrl-C waits for writes in flight and reports the resume line', async () => {
    put.mockImplementationOnce(soon).mockImplementationOnce(() => {
      setImmediate(() => process.emit('SIGINT'));
      return soon();
    });
    const stdin = idleAfter(record('a'), '', record('b'));
    const { code, out, err } = await runInProcess(['load', '-', '--json'], { stdin });
    expect([code, JSON.parse(out)]).toMatchObject([1, { stored: 2, complete: false, resumeLine: 4 }]);
    expect(JSON.parse(err).error.message).toMatch(
      /^the load was stopped by a signal\. The lines before line 4 have/,
    );
  });

  test('on Ctrl-C does not count an unsent line', async () => {
    put.mockImplementationOnce(() => {
      setImmediate(() => process.emit('SIGINT'));
      return soon();
    });
    const { out } = await runInProcess(['load', '-', '--json', '--allow-repeats'], {
      stdin: idleAfter(record('a'), record('a')),
    });
    expect(JSON.parse(out)).toMatchObject({ stored: 1, complete: false, resumeLine: 2 });
  });

  test('on a read error names the input and the resume line', async () => {
    const stdin = new Readable({ read: () => {} });
    stdin.push(`${record('a')}\n{"key":`);
    put.mockImplementationOnce(() => {
      stdin.destroy(Object.assign(new Error('i/o error'), { code: 'EIO' }));
      return soon();
    });
    const { code, out, err } = await runInProcess(['load', '-'], { stdin });
    expect(err).toMatch(
      /^error: cannot use standard input: .* \(EIO\)\. Check .*\. The lines before line 2 have/,
    );
    expect([code, out]).toEqual([1, expect.stringMatching(/^stored 1 record /)]);
  });

  test('on a bad line or failed write does not wait for more input', async () => {
    expect((await runInProcess(['load', '-'], { stdin: idleAfter('nonsense') })).code).toBe(1);
    put.mockImplementation(() => soon().then(() => Promise.reject(new UnavailableError('no leader'))));
    expect((await runInProcess(['load', '-'], { stdin: idleAfter(record('a')) })).code).toBe(3);
  });
});

test('passing a directory to --file is a usage error', async () => {
  const { code, err } = await runInProcess(['put', 'k', '--file', '.']);
  expect([code, err]).toEqual([1, 'error: cannot use .: it is a directory (EISDIR). Name a file\n']);
});
