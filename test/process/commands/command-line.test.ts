import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { call } from '../../support/process/in-process.ts';
import { freePorts, occupy, removeDirectories, temporaryDirectory } from '../../support/process/resources.ts';
import { endAll, flotilla, root } from '../../support/process/running.ts';

// CLI behaviour that needs no cluster: help, usage errors and exit codes.

afterAll(async () => {
  await endAll();
  removeDirectories();
});

const commands = [
  ...['dev', 'store', 'put', 'get', 'del', 'append', 'incr', 'cas', 'scan', 'load', 'dump'],
  ...[
    'join',
    'leave',
    'config',
    'status',
    'top',
    'doctor',
    'where',
    'transfer-leader',
    'bench',
    'sim',
    'check',
  ],
  ...['move', 'moves', 'pause', 'resume', 'cancel', 'rebalance', 'policy', 'unpin'],
];

describe('help', () => {
  test('lists every command and the exit codes', async () => {
    const { code, out } = await flotilla(['help', '--all']);
    expect(code).toBe(0);
    for (const command of commands) expect(out).toMatch(new RegExp(`^ {2}${command}\\b`, 'm'));
    expect(out.split('\n').at(-1)).toBe(
      'Exit codes: 0 success, 1 usage error or request rejected, 2 cluster degraded, 3 unavailable.',
    );
  });

  test.each(commands)('of %s ends with two examples and the exit codes', async (command) => {
    const { code, out } = await call(['help', command]);
    expect(code).toBe(0);
    const lines = out.split('\n');
    const [head, first, second, blank, codes] = lines.slice(-5);
    expect(head).toBe('Examples:');
    for (const example of [first, second]) expect(example?.startsWith(`  flotilla ${command}`)).toBe(true);
    expect(blank).toBe('');
    expect(codes).toMatch(/^Exit codes: 0 success/);
  });
});

test('--version prints the package version', async () => {
  const { version } = JSON.parse(readFileSync(join(root, 'packages', 'cli', 'package.json'), 'utf8'));
  expect(await flotilla(['--version'])).toMatchObject({ code: 0, out: version, err: '' });
});

test('running without a command prints the help and exits 1', async () => {
  const { code, out, err } = await flotilla([]);
  expect([code, out]).toEqual([1, '']);
  expect(err).toMatch(/^Usage: flotilla/);
});

describe('a usage error', () => {
  test.each([
    [['sttaus'], /unknown command 'sttaus' \(Did you mean status\?\)/],
    [['get', 'a', '--jsno'], /unknown option '--jsno' \(Did you mean --json\?\)/],
    [['set', 'a', 'b'], /unknown command 'set' \(Did you mean put\?\)/],
    [['GET', 'a'], /unknown command 'GET' \(Did you mean get\?\)/],
    [['version'], /unknown command 'version' \(Did you mean --version\?\)/],
    [
      ['lock', 'a b', '--try', 'ls', '-l'],
      /Put -- before the command to run: flotilla lock 'a b' --try -- ls -l$/,
    ],
    [
      ['lock', 'a', '--tll', '5s', 'ls'],
      /unknown option '--tll' \(Did you mean --ttl\?\). See flotilla lock --help/,
    ],
    [['completion', 'csh'], /unknown shell "csh": use bash, zsh or fish/],
    [['get'], /missing required argument 'key'/],
    [['put', 'a'], /the value is missing: pass it after the key, or use --file FILE/],
    [['put', 'a', 'b', '--file', '-'], /a value and --file are mutually exclusive/],
    [['put', '', 'b'], /the key is empty: a key has 1 to 1024 bytes/],
    [['put', 'xyz', '00', '--hex'], /the key "xyz" is not hexadecimal/],
    [['get', 'a', '--timeout', '5'], /--timeout: "5" is not a duration: write a number and ms, s, m, h or d/],
    [['get', 'a', '--read', 'eventual'], /--read: "eventual" is not a read level/],
    [['get', 'a', '--endpoints', 'a:b:c'], /--endpoints: "a:b:c" is not an address/],
    [['incr', 'a', '1.5'], /"1.5" is not a 64-bit integer/],
    [['incr', 'a', '9223372036854775808'], /is not a 64-bit integer/],
    [['join', '0', '--stores', 's1'], /0 is reserved for the controller group/],
    [['join', '1=s1', '--stores', 's1'], /--stores and 1=s1 are mutually exclusive/],
    [['join', '1', '--stores', 's1,,s2'], /--stores: "" is not a store id/],
    [['join', '1', '--stores', 's1,s1'], /--stores names s1 twice/],
    [['move', 'x', '1'], /"x" is not a shard/],
    [['cancel', '17-4'], /"17-4" is not a move: use 17 for all moves of config 17, or 17\/4/],
    [['policy', '--auto', 'yes'], /--auto: "yes" is neither on nor off/],
    [['policy', '--move-rate', '16'], /--move-rate: "16" is not a rate: use bytes per second, like 16MB/],
    [['policy', '--moves-per-store', '65'], /--moves-per-store: "65" is not a whole number from 1 to 64/],
    [['bench', '--workload', 'writes'], /--workload: "writes" is unknown: use put, get, .* or ycsb-f/],
    [['bench', '--callers', '0'], /--callers: "0" is not a whole number from 1 to 65536/],
    [['load', '/no/such/file.jsonl'], /cannot use \/no\/such\/file.jsonl: no such file or directory/],
    [['dev', '--stores', '0'], /--stores: "0" is not a whole number from 1 to 32/],
    [['dev', '--groups', '3', '--shards', '2'], /--groups 3 is more than --shards 2/],
    [['dev', '--port', '65535'], /--port 65535 is too high for 3 stores/],
  ] as const)('in flotilla %j is reported in one line with exit code 1', async (args, message) => {
    const { code, out, err } = await call(args);
    expect(err).toMatch(message);
    expect(err).toMatch(/^error: /);
    expect(err.split('\n')).toHaveLength(1);
    expect(err).not.toMatch(/^ +at /m);
    expect([code, out]).toEqual([1, '']);
  });

  test('is one JSON value on standard error with --json', async () => {
    const { code, err, out } = await flotilla(['--json', 'get', 'a', '--timeout', 'soon']);
    expect([code, out]).toEqual([1, '']);
    expect(JSON.parse(err)).toEqual({
      error: {
        code: 'FLOTILLA_USAGE',
        message: '--timeout: "soon" is not a duration: write a number and ms, s, m, h or d, like 500ms or 5s',
        retry: 'never',
        outcome: 'not-applied',
      },
    });
  });

  test('in the environment is reported with the variable name', async () => {
    const { code, err } = await flotilla(['status'], { env: { FLOTILLA_ENDPOINTS: 'host:port' } });
    expect(code).toBe(1);
    expect(err).toMatch(/^error: FLOTILLA_ENDPOINTS: "host:port" is not an address/);
  });
});

describe('store settings', () => {
  test('that are invalid are reported with their file and line', async () => {
    const file = join(temporaryDirectory(), 'store.yaml');
    writeFileSync(file, 'data: /nowhere\n\nlisten: here:there\nzoen: a\n');
    const { code, err } = await flotilla(['store', '--config', file, '--id', 's1']);
    expect(code).toBe(1);
    expect(err).toContain(`${file}:4: zoen: no such setting; did you mean zone?`);
  });

  test('are not read from a file if FLOTILLA_CONFIG is empty', async () => {
    const { err } = await flotilla(['store', '--listen', 'here:there'], { env: { FLOTILLA_CONFIG: '' } });
    expect(err).toMatch(/--listen: "here:there"/);
  });

  test('that expose a port to other machines require an explicit opt-in', async () => {
    const { code, err } = await flotilla(['store', '--id', 's1', '--data', 'x', '--listen', '0.0.0.0:7401']);
    expect(code).toBe(1);
    expect(err).toMatch(/--listen: 0\.0\.0\.0:7401 can be reached from other machines/);
    expect(err).toMatch(/--advertise: 0\.0\.0\.0:7401 is a wildcard address/);
  });
});

describe('a port that is in use', () => {
  test('makes a store exit 1 with a one-line error', async () => {
    const port = await freePorts(1);
    const server = await occupy(port);
    const data = join(temporaryDirectory(), 's1');
    const listen = `127.0.0.1:${port}`;
    const { code, err } = await flotilla(['store', '--id', 's1', '--data', data, '--listen', listen]);
    server.close();
    expect(code).toBe(1);
    const lines = err.split('\n').filter((line) => line.startsWith('error: '));
    expect(lines).toEqual([
      `error: cannot listen on ${listen}: another process uses the port: stop it, or choose another port with --listen`,
    ]);
  });

  test('prevents dev from starting any store', async () => {
    const port = await freePorts(3);
    const server = await occupy(port + 1);
    const directory = join(temporaryDirectory(), 'dev');
    const { code, out, err } = await flotilla(['dev', '--dir', directory, '--port', String(port)]);
    server.close();
    expect([code, out]).toEqual([1, '']);
    expect(err).toBe(
      `error: cannot listen on 127.0.0.1:${port + 1}: address already in use, possibly by another flotilla dev. Free the ports, or choose others with --port.`,
    );
  });
});
