import { parseDuration } from '@flotilla/server/texts';
import { type CommandSpec, type Context, defineCommand } from '../framework/command-spec.ts';
import {
  bytesOf,
  delConditionFlags,
  delFlags,
  type HexOption,
  hexFlag,
  int64,
  keyOf,
  type WriteFlags,
  wholeNumberOf,
} from '../framework/data-arguments.ts';
import { CommandFailure, ExitCode, QuietExit } from '../framework/failure.ts';
import { type Flags, givenOptions, type OptionsOf } from '../framework/flags.ts';
import { readAll } from '../framework/stdin.ts';
import { jsonField, jsonRecord } from '../framework/text/bytes.ts';
import { writableKeyOf } from './collection-keys.ts';
import { expire, ttl } from './expiry.ts';
import { count, deletePrefix, scan } from './ranges.ts';

/** Key-value commands. */

async function valueBytes(
  text: string | undefined,
  options: HexOption & OptionsOf<typeof fileFlag>,
  context: Context,
): Promise<Uint8Array> {
  const { file } = options;
  if (file !== undefined) {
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

const fileFlag = {
  file: ['--file <file>', 'read the raw value from a file; - is standard input'],
} as const satisfies Flags;

const writeFlags = {
  ifAbsent: ['--if-absent', 'only if the key does not exist'],
  ifPresent: ['--if-present', 'only if the key exists'],
  ifVersion: [
    '--if-version <version>',
    'only if the key has this version (0: it does not exist)',
    { parse: wholeNumberOf },
  ],
  ttl: ['--ttl <time>', 'expire the key after this duration, such as 30s', { parse: parseDuration }],
} as const satisfies WriteFlags;

const putFlags = {
  ...writeFlags,
  keepTtl: ['--keep-ttl', 'keep the expiry of the existing key'],
} as const satisfies WriteFlags;

/** Prints `ok, version 7`, or the key and its version as JSON. */
async function printWriteResult(
  context: Context,
  key: Uint8Array,
  options: HexOption,
  result: { readonly version: number },
): Promise<void> {
  const { output } = context;
  if (!output.json) return output.line(`ok, version ${result.version}`);
  await output.value({ ...jsonField('key', key, options.hex), version: result.version });
}

const put = defineCommand({
  usage: 'put <key> [value]',
  summary: 'store a value under a key',
  examples: ['put greeting hello', 'put greeting "hello again" --if-present --ttl 10m'],
  flags: { ...hexFlag, ...fileFlag, ...putFlags },
  async run(context, args, options) {
    const key = await writableKeyOf(args[0], options);
    const conditions = givenOptions(options, putFlags);
    const value = await valueBytes(args[1], options, context);
    const database = await context.database();
    await printWriteResult(context, key, options, await database.put(key, value, conditions));
  },
});

const get = defineCommand({
  usage: 'get <key>',
  summary: 'print the value of a key; exits 1 if the key does not exist',
  examples: ['get greeting', 'get greeting --json --read follower'],
  flags: { ...hexFlag, raw: ['--raw', 'print exactly the bytes of the value, without a newline'] },
  takesReadLevel: true,
  async run(context, args, options) {
    const { output, globals } = context;
    const isRaw = options.raw;
    if (isRaw && output.json) throw new CommandFailure('--raw and --json are mutually exclusive');
    const key = keyOf(args[0], options);
    const database = await context.database();
    const record = await database.get(key, globals.read);
    const { hex } = options;
    if (output.json) await output.value(record === undefined ? null : jsonRecord(record, hex));
    else if (record !== undefined && isRaw) await output.writeRaw(record.value);
    else if (record !== undefined) {
      await output.write(hex ? record.value.toHex() : record.value);
      await output.write('\n');
    }
    if (record !== undefined) return;
    if (context.inShell && !output.json) output.note('(no such key)');
    throw new QuietExit(ExitCode.refused);
  },
});

const del = defineCommand({
  usage: 'del <key>',
  summary: 'delete a key if it exists, or all keys with a prefix',
  examples: ['del greeting', 'del --prefix session: --plan'],
  flags: delFlags,
  inapplicable: (_, { prefix }) => [!prefix && [['yes'], 'without --prefix']],
  async run(context, args, options) {
    if (options.prefix) return deletePrefix(context, args[0], options);
    if (options.plan || options.all) {
      throw new CommandFailure('--plan and --all need --prefix: nothing was deleted');
    }
    const key = await writableKeyOf(args[0], options);
    const conditions = givenOptions(options, delConditionFlags);
    const database = await context.database();
    await printWriteResult(context, key, options, await database.delete(key, conditions));
  },
});

const append = defineCommand({
  usage: 'append <key> [value]',
  summary: 'append to a value, creating the key if needed',
  examples: ['append greeting "!"', 'append log --file entry.txt'],
  flags: { ...hexFlag, ...fileFlag, ...writeFlags },
  async run(context, args, options) {
    const key = await writableKeyOf(args[0], options);
    const conditions = givenOptions(options, writeFlags);
    const value = await valueBytes(args[1], options, context);
    const database = await context.database();
    await printWriteResult(context, key, options, await database.append(key, value, conditions));
  },
});

const incrFlags = {
  min: ['--min <n>', 'exit 1 and change nothing if the result would be lower', { parse: int64 }],
  max: ['--max <n>', 'exit 1 and change nothing if the result would be higher', { parse: int64 }],
  initialTtl: [
    '--initial-ttl <time>',
    'if this creates the key, expire it after this duration',
    { parse: parseDuration },
  ],
} as const satisfies Flags;

const incr = defineCommand({
  usage: 'incr <key> [n]',
  summary: 'increment an integer value by n (default 1) and print the result',
  examples: ['incr visits', 'incr stock -3 --min 0'],
  flags: { ...hexFlag, ...incrFlags },
  async run(context, args, options) {
    const { output } = context;
    const key = await writableKeyOf(args[0], options);
    const amount = int64(args[1] ?? '1');
    const limits = givenOptions(options, incrFlags);
    const database = await context.database();
    const { text: sum, version } = await database.increment(key, amount, limits);
    if (!output.json) return output.line(sum);
    // The sum is a string because most JSON parsers lose precision above 2^53.
    await output.value({ ...jsonField('key', key, options.hex), value: sum, version });
  },
});

const casFlags = {
  ttl: [
    '--ttl <time>',
    'expire the key after this duration; if omitted, any TTL is cleared',
    { parse: parseDuration },
  ],
} as const satisfies WriteFlags;

const cas = defineCommand({
  usage: 'cas <key> <expected> <new>',
  summary: 'compare and swap a value; exits 1 on a mismatch',
  // The second example renews a lock. Acquiring one needs `put --if-absent --ttl`, as there is no value to
  // compare.
  examples: ['cas greeting hello goodbye', 'cas lock me me --ttl 30s'],
  flags: { ...hexFlag, ...casFlags },
  async run(context, args, options) {
    const key = await writableKeyOf(args[0], options);
    const expected = bytesOf(args[1], 'the expected value', options);
    const value = bytesOf(args[2], 'the new value', options);
    const conditions = { ...givenOptions(options, casFlags), ifValue: expected };
    const database = await context.database();
    await printWriteResult(context, key, options, await database.put(key, value, conditions));
  },
});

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
