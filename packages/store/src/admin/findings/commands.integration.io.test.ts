import { spawnSync } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { shell } from '@flotilla/base';
import { EMPTY_CONFIG } from '@flotilla/controller';
import type { ClusterConfig } from '@flotilla/wire';
import { expect, test } from 'vitest';
import type { Launch } from '../../ports.ts';
import type { StoreReport } from '../status/report.ts';
import { startCommand } from './context.ts';
import { findProblems } from './problems.ts';

// Operators paste the commands that findings suggest.

/** Runs a command in a shell whose programs only print their arguments. Returns undefined if the shell refuses. */
function argumentsOf(command: string, env: Readonly<Record<string, string>> = {}): string[] | undefined {
  const programs = ['flotilla', 'nc', 'sudo', 'docker', 'kubectl'].map(
    (name) => `${name}() { printf '%s\\0' "$@"; }`,
  );
  const { status, stdout } = spawnSync('/bin/sh', ['-c', [...programs, command].join('\n')], {
    env,
    encoding: 'utf8',
  });
  return status !== 0 && stdout === '' ? undefined : stdout.split('\0').slice(0, -1);
}

function configOf(addresses: Readonly<Record<string, string>>): ClusterConfig {
  const stores = Object.entries(addresses).map(([storeId, address]) => ({ storeId, address }));
  return { ...EMPTY_CONFIG, stores } as unknown as ClusterConfig;
}

test.each(['', 'a b', "it's", '"', '$HOME', '$(echo)', '`echo`', 'a;b', '*', '~', '#', '[::1]:7401', 'a\nb'])(
  'the value %j reaches the program as one argument',
  (value) => {
    expect(argumentsOf(shell`flotilla drain ${value} --undo`)).toEqual(['drain', value, '--undo']);
  },
);

test('the start command does not run until the data directory is supplied', () => {
  const config = configOf({ 'eu-1.a': '[::1]:7401', s2: "a;b'$(c):7402" });
  const accessFlags = (id: string) => ({ files: { '--tls-key': `/my $keys/${id}.key` }, others: [] });
  const command = startCommand({ config, accessFlags, showsPaths: true }, 'eu-1.a');
  expect(argumentsOf(command)).toBeUndefined();
  expect(argumentsOf(command, { DATA_OF_eu_1_a: '' })).toBeUndefined();
  expect(argumentsOf(command, { DATA_OF_eu_1_a: '/my data' })).toEqual([
    ...['store', '--id', 'eu-1.a', '--listen', '[::1]:7401'],
    ...['--data', '/my data', '--join', "a;b'$(c):7402"],
    ...['--tls-key', '/my $keys/eu-1.a.key'],
  ]);
});

test.each<[Launch, string]>([
  [
    { manager: { kind: 'systemd', unit: 'a\\x2d@s1', isUserUnit: false } },
    'systemctl reset-failed a\\x2d@s1 systemctl restart a\\x2d@s1',
  ],
  [{ manager: { kind: 'docker' } }, 'restart box'],
  [{ manager: { kind: 'kubernetes' } }, 'describe pod db-0'],
  [{ settingsFile: { path: '/hidden', isComplete: true } }, 'store --id s1 --config /file'],
  [
    { settingsFile: { path: '/hidden', isComplete: false } },
    'store --id s1 --config /file --listen h:7401 --data /data',
  ],
])('the start command fits %j', (launch, expected) => {
  const command = startCommand({ config: configOf({ s1: 'h:7401' }), launchOf: () => launch }, 's1');
  const env = { CONTAINER_OF_s1: 'box', POD_OF_s1: 'db-0', CONFIG_OF_s1: '/file', DATA_OF_s1: '/data' };
  expect(argumentsOf(command, env)).toEqual(expected.split(' '));
});

test('a start command without paths does not run until they are supplied', () => {
  const accessFlags = () => ({ files: { '--token-file': '/tokens' }, others: ['--insecure'] });
  const command = startCommand({ config: configOf({ s1: 'h:7401' }), accessFlags }, 's1');
  expect(argumentsOf(command, { DATA_OF_s1: '/data' })).toBeUndefined();
  expect(argumentsOf(command, { DATA_OF_s1: '/data', TOKEN_FILE_OF_s1: '/my tokens' })?.slice(-3)).toEqual([
    '--token-file',
    '/my tokens',
    '--insecure',
  ]);
});

test.each([
  ['[::1]:7402', '::1'],
  ['a;b:7402', 'a;b'],
])('the command for a partition probes the host of %s', (address, host) => {
  const cutOffFrom = (storeId: string): StoreReport => {
    const links = [{ storeId, isUp: false, rttMs: 0, silentMs: 9_000, unansweredMs: 0, lastError: '' }];
    return { vitals: { links, conditions: [] }, replicas: [], stuck: [] } as unknown as StoreReport;
  };
  const reports = new Map([
    ['s1', cutOffFrom('s2')],
    ['s2', cutOffFrom('s1')],
  ]);
  const problems = findProblems(configOf({ s1: 'h:7401', s2: address }), [], reports);
  const partition = problems.find(({ what }) => what.endsWith('cannot reach each other'));
  expect(argumentsOf(partition?.command ?? '')).toEqual(['-vz', host, '7402']);
});

test('every finding quotes the values in its command and has no placeholder', () => {
  const packages = join(import.meta.dirname, '../../../..');
  const literals = globSync('{store,server}/src/**/*.ts', { cwd: packages })
    .filter((path) => !path.endsWith('.test.ts'))
    .map((path) => readFileSync(join(packages, path), 'utf8'))
    .filter((source) => /\bseverity\b/.test(source))
    .flatMap((source) => source.match(/\bcommand(?::| =)\s.*(?:\n\s+[?:] .*)*/g) ?? [])
    .flatMap((property) => property.match(/(?:shell)?`[^`]*`|'[^']*'/g) ?? []);
  expect(literals.length).toBeGreaterThan(25);
  for (const literal of literals) {
    const text = literal.startsWith('shell`') ? literal.slice(5).replace(/\$\{[^}]*\}/g, '1') : literal;
    expect(text.slice(1, -1), `build ${literal} with shell\`…\`, from real values`).toMatch(
      /^[a-z\d ,./-]*$/,
    );
  }
});

test('the start command of a supervised store starts its whole machine', () => {
  const plain = configOf({ s1: 'h:7401', 's1.2': 'h:7402', 's1.3': 'other:7403' });
  const config = { ...plain, stores: plain.stores.map((store) => ({ ...store, node: 'm1' })) };
  const words = (id: string) =>
    argumentsOf(startCommand({ config }, id), {
      DATA_OF_s1: '/a',
      DATA_OF_s1_3: '/b',
    })?.join(' ');
  for (const id of ['s1', 's1.2'])
    expect(words(id)).toBe(
      'store --id s1 --listen h:7401 --data /a --processes 2 --node m1 --join other:7403',
    );
  expect(words('s1.3')).toBe('store --id s1.3 --listen other:7403 --data /b --node m1 --join h:7401,h:7402');
});
