import { expect, test } from 'vitest';
import { type Engine, restartForStore } from './engine.ts';

/** Returns the execve arguments, or undefined if Node is not re-executed. */
function restarted(changes: Partial<Engine> = {}): readonly string[] | undefined {
  let execArgs: readonly string[] | undefined;
  restartForStore({
    argv: ['node', 'main.js', '--json', 'store'],
    execArgv: [],
    execPath: 'node',
    env: {},
    platform: 'linux',
    versions: process.versions,
    execve: (_file, args) => {
      execArgs = args;
    },
    ...changes,
  });
  return execArgs;
}

test('a store re-executes once, with the heap flags before its own arguments', () => {
  const execArgs = restarted({ execArgv: ['--inspect'] }) ?? [];
  expect(execArgs).toContain('--initial-old-space-size=128');
  expect(execArgs.slice(-4)).toEqual(['--inspect', 'main.js', '--json', 'store']);
  expect(restarted({ execArgv: execArgs.slice(1, -3) })).toBeUndefined();
});

test('user heap flags take precedence in any spelling', () => {
  const env = { NODE_OPTIONS: '--max_semi_space_size=8 --no-warnings' };
  const execArgs = restarted({ env });
  expect(execArgs?.join(' ')).not.toMatch(/semi-space/);
  expect(execArgs).toContain('--initial-old-space-size=128');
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
