import { plural } from '@flotilla/base';
import type { Db } from '@flotilla/client';
import { type Context, defineCommand } from '../framework/command-spec.ts';
import {
  bytesOf,
  type DeleteOptions,
  delConditionFlags,
  hexFlag,
  wholeNumberOf,
} from '../framework/data-arguments.ts';
import { CommandFailure } from '../framework/failure.ts';
import { isGiven } from '../framework/flags.ts';
import { askerOf } from '../framework/question.ts';
import { jsonField, jsonRecord, printable } from '../framework/text/bytes.ts';

/** Commands on all keys with a prefix. */

/** Limits the time before the question of `del --prefix`. */
const COUNTED_KEYS = 1_000_000;

/** Explains an empty result to a person: in the shell, or after what looks like a pattern. */
function noteNoKeys({ output, inShell }: Context, prefix = ''): void {
  if (output.json) return;
  if (prefix.includes('*')) output.note('(no keys: the argument is a prefix, so * matches only itself)');
  else if (inShell) output.note('(no keys)');
}

export const scan = defineCommand({
  usage: 'scan <prefix>',
  summary: 'list the keys with a prefix and their values, in key order',
  examples: ['scan user: --limit 10', 'scan "" --json'],
  flags: {
    ...hexFlag,
    limit: ['--limit <n>', 'maximum number of keys', { parse: wholeNumberOf }],
    after: ['--after <key>', 'resume after this key'],
    reverse: ['--reverse', 'use descending key order'],
    keys: ['--keys', 'print keys only'],
  },
  takesReadLevel: true,
  async run(context, args, options) {
    const { output, globals } = context;
    const prefix = bytesOf(args[0], 'the prefix', options);
    const { limit, hex } = options;
    const database = await context.database();
    const wanted = {
      prefix,
      ...globals.read,
      ...(limit === undefined ? {} : { limit }),
      ...(options.after !== undefined ? { after: bytesOf(options.after, '--after', options) } : {}),
      ...(options.reverse ? { reverse: true } : {}),
    };
    let isEmpty = true;
    if (options.keys) {
      for await (const { keyBytes: key } of database.keys(wanted)) {
        isEmpty = false;
        if (output.closed) break;
        await (output.json ? output.value(jsonField('key', key, hex)) : output.line(printable(key, hex)));
      }
    } else {
      for await (const record of database.scan(wanted)) {
        isEmpty = false;
        if (output.closed) break;
        if (output.json) await output.value(jsonRecord(record, hex));
        else await output.line(`${printable(record.keyBytes, hex)}\t${printable(record.value, hex)}`);
      }
    }
    if (isEmpty) noteNoKeys(context, args[0]);
  },
});

export const count = defineCommand({
  usage: 'count <prefix>',
  summary: 'count the keys with a prefix',
  examples: ['count user:', 'count "" --json'],
  flags: hexFlag,
  takesReadLevel: true,
  async run(context, args, options) {
    const { output, globals } = context;
    const prefix = bytesOf(args[0], 'the prefix', options);
    const keys = await (await context.database()).count({ prefix, ...globals.read });
    await (output.json ? output.value({ count: keys }) : output.line(String(keys)));
    if (keys === 0 && args[0].includes('*')) noteNoKeys(context, args[0]);
  },
});

/** Asks before a range delete. On a terminal, throws unless the user agrees. */
async function confirmDeletion(
  context: Context,
  database: Db,
  prefix: Uint8Array,
  hex: boolean,
): Promise<void> {
  const ask = askerOf(context);
  if (ask === undefined) return;
  const found = await database.count({ prefix, limit: COUNTED_KEYS + 1 });
  if (found === 0) return;
  const keys = found > COUNTED_KEYS ? `more than ${plural(COUNTED_KEYS, 'key')}` : plural(found, 'key');
  const answer = await ask(`Delete ${keys} with the prefix "${printable(prefix, hex)}"? [y/N] `);
  if (!/^y(es)?$/i.test(answer?.trim() ?? ''))
    throw new CommandFailure('nothing was deleted: answer y, or add --yes');
}

/** Counts the keys that a delete of the prefix would remove. */
async function countDeletable(database: Db, prefix: Uint8Array): Promise<number> {
  const { isLockKey } = await import('@flotilla/wire');
  if (isLockKey(prefix, true)) return database.count({ prefix });
  let found = 0;
  for await (const { keyBytes, ttl } of database.keys({ prefix, withTtl: true }))
    if (!isLockKey(keyBytes, Number.isFinite(ttl))) found++;
  return found;
}

/** Runs `del --prefix`. */
export async function deletePrefix(context: Context, text: string, options: DeleteOptions): Promise<void> {
  const { output } = context;
  if (Object.keys(delConditionFlags).some((name) => isGiven(options, name))) {
    throw new CommandFailure('--prefix takes no conditions: nothing was deleted');
  }
  const prefix = bytesOf(text, 'the prefix', options);
  const { plan } = options;
  // An unset shell variable yields an empty argument.
  if (prefix.length === 0 && !options.all && !plan) {
    throw new CommandFailure('the prefix is empty: add --all to delete every key');
  }
  const { checkWholePrefix } = await import('@flotilla/client/internal/collection-keys');
  checkWholePrefix(prefix);
  const database = await context.database();
  if (!plan && !options.yes) await confirmDeletion(context, database, prefix, options.hex);
  const keys = plan
    ? await countDeletable(database, prefix)
    : (await database.deleteRange({ prefix })).deleted;
  if (output.json) await output.value(plan ? { plan, count: keys } : { deleted: keys });
  else await output.line(`${plan ? 'would delete' : 'deleted'} ${plural(keys, 'key')}`);
  if (keys === 0 && text.includes('*')) noteNoKeys(context, text);
}
