import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Writable } from 'node:stream';
import { shellWord } from '@flotilla/base';
import { ClosedError, type Db, UnavailableError } from '@flotilla/client';
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { commandTable } from '../command-table.ts';
import type { Context } from '../framework/command-spec.ts';
import { connector } from '../framework/connect.ts';
import { readGlobals } from '../framework/globals.ts';
import { commands } from '../program.ts';
import { inputOf, runInProcess } from '../testing/run-in-process.ts';
import { completeLine } from './complete-line.ts';
import { answerScript } from './completion/answer.ts';
import { History } from './history.ts';
import { argumentsOf, escapeText } from './split-line.ts';

describe('a line', () => {
  test.each([
    ['  put  a\t"b c" # note', ['put', 'a', 'b c']],
    [`flotilla put '' '{"a":1}'`, ['put', '', '{"a":1}']],
    ['put a#b "\\"\\n$X"', ['put', 'a#b', '"\\n$X']],
  ])('%s is split', (line, words) => {
    expect(argumentsOf(line)).toEqual(words);
  });

  test.each([
    ['put a "b', 'the closing " is missing'],
    ['put a b\\', 'ends with a backslash'],
    ['dump a > file', '> is not supported'],
    ['put a b; del a', '; is not supported'],
    ['put a {"b":1}', 'JSON would lose its double quotes'],
  ])('%s is refused', (line, message) => {
    expect(() => argumentsOf(line)).toThrow(message);
  });

  test.each(["it's", '{"a": 1}', '\\', '# a|b', 'é😀'])('keeps %s through each form of quoting', (word) => {
    const quoted = [undefined, '"', "'"].map(
      (quote) => `${quote ?? ''}${escapeText(word, quote)}${quote ?? ''}`,
    );
    expect(argumentsOf([shellWord(word), ...quoted].join(' '))).toEqual([word, word, word, word]);
  });
});

describe('completion', () => {
  const words = async (line: string) =>
    (await answerScript(commands, line)).map((each) => each.split('\t')[0]);

  test('offers every command', async () => {
    const names = commandTable.flatMap(({ commands }) => commands.map(({ usage }) => usage.split(' ')[0]));
    expect(await words('flotilla ')).toEqual([...names, 'help']);
  });

  test.each([
    ['--timeout 1s help wa', ['watch']],
    ['store --li', ['--listen']],
    ['store --ex', []],
    ['user re', ['revoke', 'remove']],
    ['user add re', []],
    ['maintenance ', ['on', 'off']],
    ['placement --survive ', ['zone', 'region']],
    ['load a --ttl-unit ', ['ms', 's']],
    ['get --tls-ca=', [':files']],
    ['lock a -- ls --', [':files']],
    ['nonsense ', []],
  ])('of "%s" is %j', async (line, expected) => {
    expect(await words(`flotilla ${line}`)).toEqual(expected);
  });

  test('of many keys includes the last, so that their common prefix is right', async () => {
    const all = [...Array.from({ length: 500 }, (_, at) => `a/1/${at}`), 'a/2'];
    const keys = ({ limit, reverse }: { limit: number; reverse?: true }) =>
      (reverse ? all.toReversed() : all).slice(0, limit).map((key) => ({ key, keyBytes: Buffer.from(key) }));
    const connections = { open: async () => ({ keys }) as unknown as Db, release: async () => {} };
    const [found] = await completeLine('get a', { commands, globals: readGlobals({}, {}) }, connections);
    expect([found.length, found.at(-1)]).toEqual([101, 'a/2']);
  });
});

test.each([
  ['cas a old new --ttl 1s', 'cas a --ttl 1s'],
  ['lock a -- mysql -h db -psecret', 'lock a --'],
  ['put a secret --help', 'put a --help'],
  ['del a --help', 'del a --help'],
  ['shards double -h', 'shards double -h'],
])('the history saves "%s" as "%s"', async (line, saved) => {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-history-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const io = { environment: { XDG_STATE_HOME: directory } };
  const history = new History({ io, commands, globals: readGlobals({}, {}) } as unknown as Context);
  history.load();
  await history.add(argumentsOf(line));
  expect(history.load()).toEqual([saved]);
});

describe('a script', () => {
  const put = vi.fn<Db['put']>();
  const close = vi.fn<Db['close']>();
  const script = (lines: readonly string[], ...flags: string[]) =>
    runInProcess(['shell', ...flags], { stdin: inputOf(lines) });

  beforeEach(() => {
    put.mockReset().mockResolvedValue({ version: 1 });
    close.mockReset().mockResolvedValue();
    vi.spyOn(connector, 'open').mockImplementation(
      async () =>
        ({
          signal: new AbortController().signal,
          put,
          close,
          get: async () => undefined,
          scan: () => [],
        }) as unknown as Db,
    );
  });

  afterEach(() => void vi.restoreAllMocks());

  test('uses one connection, and another for a line with other settings', async () => {
    const lines = ['put a 1 --json', '', '# note', 'put a 2 --timeout 1s', 'put a 3', 'exit', 'put a 4'];
    const { code, out } = await script(lines, '--timeout', '9s');
    expect([code, out]).toEqual([0, '{"key":"a","version":1}\nok, version 1\nok, version 1\n']);
    expect(vi.mocked(connector.open).mock.calls.map(([, timeoutMs]) => timeoutMs)).toEqual([9_000, 1_000]);
    expect(close).toHaveBeenCalledTimes(2);
  });

  test.each([
    ['put a --file -', 'cannot read standard input'],
    ['dev', 'dev cannot run in the shell'],
    ['put a "1', 'is missing'],
  ])('stops at %s', async (line, message) => {
    const { code, err } = await script(['put a 1', line, 'put a 2']);
    expect([code, put.mock.calls.length]).toEqual([1, 1]);
    expect(err).toMatch(new RegExp(`^error: .*${message}.*\nline 2 ended with exit code 1; later lines`));
  });

  test('explains an empty result on standard error', async () => {
    const { out, err } = await script(['scan a/', 'scan a/*', 'get a']);
    expect([out, err]).toEqual(['', expect.stringMatching(/^\(no keys\)\n.*is a prefix.*\n\(no such key\)/)]);
  });

  test('suggests commands that it accepts, also under npx', async () => {
    const npx = { npm_lifecycle_event: 'npx', npm_lifecycle_script: 'flotilla' };
    const { err } = await runInProcess(['shell'], { stdin: inputOf(['lock a ls -l']) }, npx);
    expect(err).toContain('to run: flotilla lock a -- ls -l\n');
  });

  test('can continue after an outage, on a new connection, and exits with the first failure', async () => {
    put.mockRejectedValueOnce(new UnavailableError('no leader'));
    const { code, err } = await script(['put a 1', 'nonsense', 'put a 2'], '--continue-on-error', '--json');
    expect([code, put.mock.calls.length, vi.mocked(connector.open).mock.calls.length]).toEqual([3, 2, 2]);
    const notes = err.trimEnd().split('\n');
    expect(notes.map((note) => JSON.parse(note).line)).toEqual([undefined, 1, undefined, 2]);
  });

  test('reports that an interrupted write may have been applied', async () => {
    put.mockImplementation(
      () =>
        new Promise((_, reject) => {
          close.mockImplementation(async () =>
            reject(Object.assign(new ClosedError('closed'), { outcome: 'unknown' })),
          );
          process.emit('SIGINT', 'SIGINT');
        }),
    );
    const { code, err } = await script(['put a 1', 'put a 2'], '--continue-on-error');
    expect([code, put.mock.calls.length]).toEqual([130, 1]);
    expect(err).toMatch(/^error: the command was interrupted\nIt is not known whether/);
  });

  test('stops printing records that have already arrived when it is interrupted', async () => {
    const record = { keyBytes: Buffer.from('k'), value: Buffer.alloc(1_000, 'v') };
    const scan = () => Array.from({ length: 1_000 }, () => record);
    vi.mocked(connector.open).mockResolvedValue({ scan, close } as unknown as Db);
    const write = vi.fn((_chunk: Buffer, _encoding: string, done: () => void) => {
      setImmediate(() => process.emit('SIGINT', 'SIGINT'));
      done();
    });
    const stdout = Object.assign(new Writable({ write }), { isTTY: true });
    const { code } = await runInProcess(['shell'], { stdin: inputOf(['scan k']), stdout });
    expect([code, write.mock.calls.length]).toEqual([130, 1]);
  });

  test('can be interrupted while it connects', async () => {
    vi.mocked(connector.open).mockImplementation(() => new Promise(() => process.emit('SIGINT', 'SIGINT')));
    expect((await script(['put a 1'])).code).toBe(130);
  });
});
