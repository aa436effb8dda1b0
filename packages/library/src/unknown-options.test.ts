import { expect, test } from 'vitest';
import { checkUnknownOptions } from './unknown-options.ts';

const check = (more: object): readonly string[] => checkUnknownOptions({ dataDir: 'data', ...more });

test.each([
  [{ peer: {} }, 'peers'],
  [{ Peers: {} }, 'peers'],
  [{ id: 'a', members: { a: '127.0.0.1:1' } }, 'peers'],
  [{ jion: true }, 'join'],
  [{ tsl: {} }, 'tls'],
  [{ ID: 'a' }, 'id'],
  [{ inital: 0 }, 'initial'],
  [{ apply_version: 2 }, 'applyVersion'],
])('%j is refused as a misspelling of %s', (options, meant) => {
  expect(() => check(options)).toThrow(`resembles ${meant}`);
});

test.each([{ port: 1 }, { pid: 1 }, { json: null }, { version: '1.2.3' }, { peer: 'b', peers: {} }])(
  '%j only causes a warning',
  (options) => {
    expect(check(options)).toEqual([
      expect.stringContaining(`the option ${Object.keys(options)[0]} is unknown`),
    ]);
  },
);

test.each(['appVersion', 'apiVersion', 'initialize', 'listener', 'secure', 'snapshotDir', 'onLoaded'])(
  'a program may pass its own setting %s',
  (name) => {
    expect(check({ [name]: 1 })).toEqual([expect.stringContaining(`the option ${name} is unknown`)]);
  },
);
