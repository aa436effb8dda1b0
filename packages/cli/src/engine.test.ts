import { expect, test } from 'vitest';
import { type Engine, restartForStore } from './engine.ts';

/** The words with which Node begins again, if it does. */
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

test('a store begins again once, with the sizes of its heap before all that it was given', () => {
  const words = restarted({ execArgv: ['--inspect'] }) ?? [];
  expect(words).toContain('--initial-old-space-size=128');
  expect(words.slice(-4)).toEqual(['--inspect', 'main.js', '--json', 'store']);
  expect(restarted({ execArgv: words.slice(1, -3) })).toBeUndefined();
});

test('what the operator has said about the heap stands, however it is spelt', () => {
  const env = { NODE_OPTIONS: '--max_semi_space_size=8 --no-warnings' };
  const words = restarted({ env });
  expect(words?.join(' ')).not.toMatch(/semi-space/);
  expect(words).toContain('--initial-old-space-size=128');
});

test.each<[string, Partial<Engine>]>([
  ['another command', { argv: ['node', 'main.js', 'status'] }],
  ['a store with a channel to its parent', { channel: {} }],
  ['a store whose settings come as an open file', { env: { FLOTILLA_CONFIG: '/dev/fd/3' } }],
  ['a store that may not start programs', { execArgv: ['--permission'] }],
  ['a store on Windows', { platform: 'win32' }],
  ['a store on a V8 whose flags are not known', { versions: { v8: '99.1.0' } }],
])('%s goes on as it was started', (_what, changes) => {
  expect(restarted(changes)).toBeUndefined();
});
