import { expect, test } from 'vitest';
import { type Engine, restartForStore } from './engine.ts';

/** Returns the execve arguments, or undefined if Node is not re-executed. */
function restarted(changes: Partial<Engine> = {}): readonly string[] | undefined {
  let words: readonly string[] | undefined;
  restartForStore({
    argv: ['node', 'main.js', '--json', 'store'],
    execArgv: [],
    execPath: 'node',
    env: {},
    platform: 'linux',
    versions: process.versions,
    execve: (_file, args) => {
      words = args;
    },
    ...changes,
  });
  return words;
}

test('a store re-executes once, with the heap flags before its own arguments', () => {
  const words = restarted({ execArgv: ['--inspect'] }) ?? [];
  expect(words).toContain('--initial-old-space-size=128');
  expect(words.slice(-4)).toEqual(['--inspect', 'main.js', '--json', 'store']);
  expect(restarted({ execArgv: words.slice(1, -3) })).toBeUndefined();
});

test('user heap flags take precedence in any spelling', () => {
  const env = { NODE_OPTIONS: '--max_semi_space_size=8 --no-warnings' };
  const words = restarted({ env });
  expect(words?.join(' ')).not.toMatch(/semi-space/);
  expect(words).toContain('--initial-old-space-size=128');
});

test.each<[string, Partial<Engine>]>([
  ['another command', { argv: ['node', 'main.js', 'status'] }],
  ['a store with an IPC channel', { channel: {} }],
  ['a store with an inherited file descriptor', { env: { FLOTILLA_CONFIG: '/dev/fd/3' } }],
  ['a store under the permission model', { execArgv: ['--permission'] }],
  ['a store on Windows', { platform: 'win32' }],
  ['a store on an unknown V8 version', { versions: { v8: '99.1.0' } }],
])('%s is not re-executed', (_what, changes) => {
  expect(restarted(changes)).toBeUndefined();
});
