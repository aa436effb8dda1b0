// @module-tag release
import { chmodSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { spawnConfined } from '../../support/process/confined.ts';
import { call } from '../../support/process/in-process.ts';
import { freePorts, removeDirectories, temporaryDirectory } from '../../support/process/resources.ts';
import { endAll } from '../../support/process/running.ts';
import { until } from '../../support/process/waits.ts';

afterAll(async () => {
  await endAll();
  removeDirectories();
});

/** Changes a file, and returns the function that undoes the change. */
type Change = (path: string) => () => void;

const rewritten =
  (edit: (text: string) => string): Change =>
  (path) => {
    const text = readFileSync(path, 'utf8');
    writeFileSync(path, edit(text));
    return () => writeFileSync(path, text);
  };

const removed: Change = (path) => {
  const undo = rewritten(() => '')(path);
  rmSync(path);
  return undo;
};

const withMode =
  (mode: number): Change =>
  (path) => {
    const before = statSync(path).mode;
    chmodSync(path, mode);
    return () => chmodSync(path, before);
  };

test('doctor reports each file with which the next start would fail, until it is corrected', async () => {
  const directory = temporaryDirectory();
  const file = (name: string): string => join(directory, name);
  const address = `127.0.0.1:${await freePorts(1)}`;
  for (const action of [['ca'], ['store', 's1', 's2']]) await call(['cert', ...action, '--dir', directory]);
  for (const name of ['tokens', 'recovery.token'])
    writeFileSync(file(name), `a-long-token-in-${name}\n`, { mode: 0o600 });
  const paths = {
    data: 'data',
    'tls-ca': 'ca.crt',
    'tls-cert': 's1.crt',
    'tls-key': 's1.key',
    'token-file': 'tokens',
    'recovery-token-file': 'recovery.token',
  };
  const settings = Object.entries(paths).map(([name, path]) => `${name}: ${file(path)}\n`);
  writeFileSync(
    file('store.yaml'),
    `id: s1\nbootstrap: s1\nshards: 1\nlisten: ${address}\n${settings.join('')}`,
  );
  await spawnConfined(['store', '--config', file('store.yaml')]).line(/^store s1 is ready/);
  const access = [
    '--endpoints',
    address,
    '--tls-ca',
    file('ca.crt'),
    '--tls-cert',
    file('s2.crt'),
    '--tls-key',
    file('s2.key'),
  ];
  const findings = async (): Promise<string[]> =>
    (await call(['doctor', '--json', ...access])).out
      .split('\n')
      .filter((line) => line.includes('would fail its next start'));
  mkdirSync(file('volume'), { mode: 0o500 });
  const segment = readdirSync(file('data/wal')).find((name) => name.endsWith('.wal'));

  // Each round waits for one check, so it changes a file of each kind.
  const rounds: [name: string, change: Change, evidence: string][][] = [
    [
      ['store.yaml', rewritten((text) => `${text}lisen: x\n`), 'did you mean listen?'],
      ['s1.key', withMode(0), 's1.key: permission denied'],
      ['tokens', rewritten(() => 'short\n'), 'tokens: line 1 is not a valid token'],
      ['recovery.token', removed, 'recovery.token: no such file'],
      ['data', withMode(0o500), 'data: permission denied'],
    ],
    [
      [
        'store.yaml',
        rewritten((text) => text.replace('id: s1\nbootstrap: s1', 'id: s2')),
        'data belongs to store',
      ],
      ['s1.crt', rewritten(() => ''), 'the certificate is not in PEM form'],
      [`data/wal/${segment}`, withMode(0o400), '.wal: permission denied'],
    ],
    [
      ['store.yaml', rewritten((text) => text.replace('s1.crt', 'moved.crt')), 'moved.crt: no such file'],
      ['data/state/tables/lock.mdb', withMode(0o400), 'lock.mdb: permission denied'],
    ],
    [
      [
        'store.yaml',
        rewritten((text) => text.replace(file('data'), file('volume/s1'))),
        'volume/s1: permission denied',
      ],
    ],
    [],
  ];
  for (const round of rounds) {
    const undos = round.map(([name, change]) => change(file(name)));
    const expected = round.map(([, , evidence]) => evidence);
    await until(`the findings ${expected.join(', ')}`, async () => {
      const found = await findings();
      return found.length === expected.length && expected.every((text) => found.join().includes(text));
    });
    expect((await call(['status', ...access])).out.includes('next start')).toBe(round.length > 0);
    for (const undo of undos) undo();
  }
});
