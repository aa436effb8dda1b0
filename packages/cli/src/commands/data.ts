import type { WriteOptions } from '@flotilla/client';
import { parseDuration } from '@flotilla/server/texts';
import type { Command } from 'commander';
import type { CommandSpec, Context, Options } from '../command-spec.ts';
import { CommandFailure, ExitCode, QuietExit } from '../failure.ts';
import { readAll } from '../stdin.ts';
import { hexOf, jsonField, jsonRecord } from '../text/bytes.ts';
import { bytesOf, hexOption, int64, keyOf, wholeNumberOf } from './data-arguments.ts';
import { expire, ttl } from './expiry.ts';
import { count, deletePrefix, scan } from './ranges.ts';

/** Key-value commands. */

async function valueBytes(text: string | undefined, options: Options, context: Context): Promise<Uint8Array> {
  const { file } = options;
  if (typeof file === 'string') {
    if (text !== undefined) throw new CommandFailure('a value and --file are mutually exclusive');
    return readAll(file, context.io);
  }
  if (text === undefined) {
    throw new CommandFailure(
      'the value is missing: pass it after the key, or use --file FILE (- is standard input)',
    );
  }
  return bytesOf(text, 'the value', options);
}

function fileOption(command: Command): void {
  command.option('--file <file>', 'read the raw value from a file; - is standard input');
}

function conditionOptions(command: Command): void {
  command
    .option('--if-absent', 'only if the key does not exist')
    .option('--if-present', 'only if the key exists')
    .option('--if-version <version>', 'only if the key has this version (0: it does not exist)')
    .option('--ttl <time>', 'expire the key after this duration, such as 30s');
}

function conditionsOf(options: Options): WriteOptions {
  return {
    ...(options.ifAbsent === true ? { ifAbsent: true } : {}),
    ...(options.ifPresent === true ? { ifPresent: true } : {}),
    ...(typeof options.ifVersion === 'string'
      ? { ifVersion: wholeNumberOf(options.ifVersion, '--if-version') }
      : {}),
    ...(typeof options.ttl === 'string' ? { ttl: parseDuration(options.ttl) } : {}),
    ...(options.keepTtl === true ? { keepTtl: true } : {}),
  };
}

/** Prints `ok, version 7`, or the key and its version as JSON. */
async function printWriteResult(
  context: Context,
  key: Uint8Array,
  options: Options,
  result: { readonly version: number },
): Promise<void> {
  const { output } = context;
  if (!output.json) return output.line(`ok, version ${result.version}`);
  await output.value({ ...jsonField('key', key, options.hex === true), version: result.version });
}

const put: CommandSpec = {
  usage: 'put <key> [value]',
  summary: 'store a value under a key',
  examples: ['put greeting hello', 'put greeting "hello again" --if-present --ttl 10m'],
  options: (command) => {
    hexOption(command);
    fileOption(command);
    conditionOptions(command);
    command.option('--keep-ttl', 'keep the expiry of the existing key');
  },
  async run(context, args, options) {
    const key = keyOf(args, options);
    const conditions = conditionsOf(options);
    const value = await valueBytes(args[1], options, context);
    const database = await context.database();
    await printWriteResult(context, key, options, await database.put(key, value, conditions));
  },
};

const get: CommandSpec = {
  usage: 'get <key>',
  summary: 'print the value of a key; exits 1 if the key does not exist',
  examples: ['get greeting', 'get greeting --json --read follower'],
  options: (command) => {
    hexOption(command);
    command.option('--raw', 'print exactly the bytes of the value, without a newline');
  },
  async run(context, args, options) {
    const { output, globals } = context;
    const isRaw = options.raw === true;
    if (isRaw && output.json) throw new CommandFailure('--raw and --json are mutually exclusive');
    const key = keyOf(args, options);
    const database = await context.database();
    const record = await database.get(key, globals.read);
    const hex = options.hex === true;
    if (output.json) await output.value(record === undefined ? null : jsonRecord(record, hex));
    else if (record !== undefined) {
      await output.write(hex && !isRaw ? hexOf(record.value) : record.value);
      if (!isRaw) await output.write('\n');
    }
    if (record !== undefined) return;
    if (context.inShell && !output.json) output.note('(no such key)');
    throw new QuietExit(ExitCode.refused);
  },
};

const del: CommandSpec = {
  usage: 'del <key>',
  summary: 'delete a key if it exists, or all keys with a prefix',
  examples: ['del greeting', 'del --prefix session: --plan'],
  options: (command) => {
    hexOption(command);
    command
      .option('--if-present', 'fail if the key does not exist')
      .option('--if-version <version>', 'only if the key has this version')
      .option('--prefix', 'delete all keys that start with <key>; not atomic')
      .option('--all', 'with --prefix: allow the empty prefix, which matches every key')
      .option('--plan', 'with --prefix: only count the keys')
      .option('--yes', 'with --prefix: do not ask for confirmation on a terminal');
  },
  async run(context, args, options) {
    if (options.prefix === true) return deletePrefix(context, args, options);
    if (options.plan === true || options.all === true) {
      throw new CommandFailure('--plan and --all need --prefix: nothing was deleted');
    }
    const key = keyOf(args, options);
    const conditions = conditionsOf(options);
    const database = await context.database();
    await printWriteResult(context, key, options, await database.delete(key, conditions));
  },
};

const append: CommandSpec = {
  usage: 'append <key> [value]',
  summary: 'append to a value, creating the key if needed',
  examples: ['append greeting "!"', 'append log --file entry.txt'],
  options: (command) => {
    hexOption(command);
    fileOption(command);
    conditionOptions(command);
  },
  async run(context, args, options) {
    const key = keyOf(args, options);
    const conditions = conditionsOf(options);
    const value = await valueBytes(args[1], options, context);
    const database = await context.database();
    await printWriteResult(context, key, options, await database.append(key, value, conditions));
  },
};

const incr: CommandSpec = {
  usage: 'incr <key> [n]',
  summary: 'increment an integer value by n (default 1) and print the result',
  examples: ['incr visits', 'incr stock -3 --min 0'],
  options: (command) => {
    hexOption(command);
    command
      .option('--min <n>', 'exit 1 and change nothing if the result would be lower')
      .option('--max <n>', 'exit 1 and change nothing if the result would be higher')
      .option('--initial-ttl <time>', 'if this creates the key, expire it after this duration');
  },
  async run(context, args, options) {
    const { output } = context;
    const key = keyOf(args, options);
    const amount = int64(args[1] ?? '1');
    const { min, max, initialTtl } = options;
    const limits = {
      ...(typeof min === 'string' ? { min: int64(min) } : {}),
      ...(typeof max === 'string' ? { max: int64(max) } : {}),
      ...(typeof initialTtl === 'string' ? { initialTtl: parseDuration(initialTtl) } : {}),
    };
    const database = await context.database();
    const { text: sum, version } = await database.increment(key, amount, limits);
    if (!output.json) return output.line(sum);
    // The sum is a string because most JSON parsers lose precision above 2^53.
    await output.value({ ...jsonField('key', key, options.hex === true), value: sum, version });
  },
};

const cas: CommandSpec = {
  usage: 'cas <key> <expected> <new>',
  summary: 'compare and swap a value; exits 1 on a mismatch',
  // The second example renews a lock. Acquiring one needs `put --if-absent --ttl`, as there is no value to
  // compare.
  examples: ['cas greeting hello goodbye', 'cas lock me me --ttl 30s'],
  options: (command) => {
    hexOption(command);
    command.option('--ttl <time>', 'expire the key after this duration; if omitted, any TTL is cleared');
  },
  async run(context, args, options) {
    const key = keyOf(args, options);
    const expected = bytesOf(args[1] ?? '', 'the expected value', options);
    const value = bytesOf(args[2] ?? '', 'the new value', options);
    const conditions = { ...conditionsOf(options), ifValue: expected };
    const database = await context.database();
    await printWriteResult(context, key, options, await database.put(key, value, conditions));
  },
};

export const dataCommands: readonly CommandSpec[] = [
  put,
  get,
  del,
  append,
  incr,
  cas,
  ttl,
  expire,
  scan,
  count,
];
