import { Command } from 'commander';
import { expect, expectTypeOf, test } from 'vitest';
import { integerIn } from './arguments.ts';
import { defineCommand } from './command-spec.ts';
import { addFlags, type Options, parseFlags } from './flags.ts';

const { flags } = defineCommand({
  usage: 'copy <from> [to]',
  summary: 'copy',
  examples: ['copy a', 'copy a b'],
  flags: {
    plan: ['--plan', ''],
    wait: ['--no-wait', ''],
    maxKeys: ['--max-keys <n>', '', { default: '3', parse: integerIn(0, 9) }],
    survive: ['--survive <domain>', '', { choices: ['zone', 'region'] }],
    without: ['--without <ids...>', ''],
  },
  // The compiler checks these assertions.
  async run(_, args, options) {
    expectTypeOf(args).toEqualTypeOf<readonly [string, string?]>();
    expectTypeOf(options.plan).toEqualTypeOf<boolean>();
    expectTypeOf(options.maxKeys).toEqualTypeOf<number>();
    expectTypeOf(options.survive).toEqualTypeOf<'zone' | 'region' | undefined>();
    expectTypeOf(options.without).toEqualTypeOf<string[] | undefined>();
    expectTypeOf<'paln'>().not.toExtend<keyof typeof options>();
  },
});

function parsed(...argv: string[]): Options {
  const command = new Command().exitOverride();
  addFlags(command, flags);
  return parseFlags(command.parse(argv, { from: 'user' }).opts(), flags);
}

test('without flags, only switches and parsed defaults are present', () => {
  expect(parsed()).toStrictEqual({ plan: false, wait: true, maxKeys: 3 });
});

test('given values have the declared types', () => {
  expect(
    parsed('--plan', '--no-wait', '--max-keys=0', '--survive=zone', '--without', 'a', 'b'),
  ).toStrictEqual({ plan: true, wait: false, maxKeys: 0, survive: 'zone', without: ['a', 'b'] });
});

test('an invalid value is reported with its flag', () => {
  expect(() => parsed('--max-keys=10')).toThrow('--max-keys: "10" is not a whole number from 0 to 9');
});

test('a flag cannot be declared under another name', () => {
  expect(() => addFlags(new Command(), { dryRun: ['--plan', ''] })).toThrow('name it plan');
});
