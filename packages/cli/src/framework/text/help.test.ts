import { expect, test } from 'vitest';
import { commands } from '../../program.ts';
import { runInProcess } from '../../testing/run-in-process.ts';
import { commandTree } from '../command-tree.ts';

const { program, specs } = await commandTree(commands, ['help', 'store']);
const names = program.commands.map((command) => command.name());

async function help(line: string): Promise<string> {
  const { code, out, err } = await runInProcess(line.split(' '));
  expect([code, err]).toEqual([0, '']);
  return out;
}

const flagsIn = (text: string): string[] => text.match(/(?<=^ {2})--[\w-]+(?= )/gm) ?? [];

test('the overview is short, starts with the everyday commands and names all others', async () => {
  const text = await help('--help');
  expect(text.split('\n').length).toBeLessThanOrEqual(36);
  expect(text).toMatch(/Everyday commands:\n {2}dev +\w.*\n {2}put +\w.*\n {2}get +\w/);
  expect(text.split(/[\s,]+/)).toEqual(expect.arrayContaining(names));
  expect(await help('help')).toBe(text);
});

test('help --all describes every command and global option', async () => {
  const text = await help('help --all');
  for (const name of names) expect(text).toMatch(new RegExp(`^ {2}${name} {2,}\\w`, 'm'));
  expect(flagsIn(text)).toEqual(program.options.map(({ long }) => long));
  expect(await help('--help --all')).toBe(text);
});

test.each(['backup create --help', 'help backup create', '--timeout 1s backup -h --sign-key list create'])(
  '%s shows only the options of that action',
  async (line) => {
    const text = await help(line);
    expect(text).toMatch(/^Usage: flotilla backup create \[options\] <dest>\n/);
    expect(flagsIn(text)).toEqual(['--incremental', '--sign-key', '--encryption-key', '--s3-addressing']);
    expect(text).not.toContain('prune');
  },
);

test.each(['backup --help', 'backup constructor --help'])(
  '%s says which action takes an option',
  async (line) => {
    expect(await help(line)).toMatch(/^ {2}prune <dest> .*--sign-key <file> +create, follow: /ms);
  },
);

test('the actions of a command cover exactly its options and choices', () => {
  for (const [command, { actions, choices }] of specs) {
    if (actions === undefined) continue;
    const options = command.options.filter(({ hidden }) => !hidden).map((option) => option.attributeName());
    expect(new Set(Object.values(actions).flatMap((action) => action.options))).toEqual(new Set(options));
    expect(Object.keys(actions)).toEqual(choices);
  }
});

test('the request in the help of txn is valid', async () => {
  const { parseAtomicRequest } = await import('@flotilla/gateway/atomic-request');
  const { checks, writes } = parseAtomicRequest(/\{.*\}/s.exec(await help('help txn'))?.[0] ?? '');
  expect([checks.length, writes.map(({ type }) => type)]).toEqual([
    2,
    ['put', 'delete', 'append', 'increment'],
  ]);
});
