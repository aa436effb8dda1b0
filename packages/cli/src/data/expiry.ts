import { formatDuration } from '@flotilla/base';
import { parseDuration } from '@flotilla/server/texts';
import { defineCommand } from '../framework/command-spec.ts';
import { hexFlag, keyOf } from '../framework/data-arguments.ts';
import { ExitCode, QuietExit } from '../framework/failure.ts';
import { jsonField } from '../framework/text/bytes.ts';
import { writableKeyOf } from './collection-keys.ts';

/** Commands that read and change a time to live. */

export const ttl = defineCommand({
  usage: 'ttl <key>',
  summary: 'print the remaining time to live; exits 1 for an absent key',
  examples: ['ttl session:1', 'ttl session:1 --json'],
  flags: hexFlag,
  takesReadLevel: true,
  async run(context, args, options) {
    const { output, globals } = context;
    const key = keyOf(args[0], options);
    const ms = await (await context.database()).ttl(key, globals.read);
    if (ms === undefined) {
      if (output.json) await output.value(null);
      throw new QuietExit(ExitCode.refused);
    }
    const expires = Number.isFinite(ms);
    if (output.json) await output.value({ ...jsonField('key', key, options.hex), ttl: expires ? ms : null });
    else await output.line(expires ? formatDuration(ms) : 'never expires');
  },
});

export const expire = defineCommand({
  usage: 'expire <key> <time>',
  summary: 'set the time to live, or remove it with "never"',
  examples: ['expire session:1 7d', 'expire session:1 never'],
  flags: hexFlag,
  async run(context, args, options) {
    const { output } = context;
    const key = await writableKeyOf(args[0], options);
    const ms = args[1] === 'never' ? Number.POSITIVE_INFINITY : parseDuration(args[1]);
    const database = await context.database();
    const exists = await (Number.isFinite(ms) ? database.expire(key, ms) : database.persist(key));
    if (output.json) await output.value({ ...jsonField('key', key, options.hex), exists });
    else await output.line(exists ? 'ok' : 'the key does not exist');
    if (!exists) throw new QuietExit(ExitCode.refused);
  },
});
