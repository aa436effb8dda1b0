import type { WatchEvent } from '@flotilla/client';
import { defineCommand } from '../framework/command-spec.ts';
import { bytesOf, hexFlag, keyOf, wholeNumberOf } from '../framework/data-arguments.ts';
import type { Output } from '../framework/output.ts';
import { interrupted, untilSignal } from '../framework/signals/until-signal.ts';
import { jsonField, printable } from '../framework/text/bytes.ts';

function printEvent(output: Output, event: WatchEvent, hex: boolean): Promise<void> {
  const { type, keyBytes, value, previous, previousLost, version } = event;
  if (output.json) {
    const fields = { ...jsonField('key', keyBytes, hex), ...(value && jsonField('value', value, hex)) };
    const former = previous && jsonField('previous', previous, hex);
    return output.value({ type, ...fields, ...former, previousLost, version, cursor: event.cursor });
  }
  if (previousLost)
    output.note(
      `warning: the previous value of ${printable(keyBytes, hex)} is missing or corrupt in the object store`,
    );
  const fields = [keyBytes, value, previous].filter((bytes) => bytes !== undefined);
  return output.line([type, ...fields.map((bytes) => printable(bytes, hex))].join('\t'));
}

export const watchCommand = defineCommand({
  usage: 'watch <prefix>',
  summary: 'print the changes of the keys with a prefix until interrupted',
  examples: ['watch config/', 'watch config/mode --key --limit 1 --json'],
  flags: {
    ...hexFlag,
    key: ['--key', 'watch exactly this key'],
    previous: ['--previous', 'also print the value that each change replaced or deleted'],
    cursor: ['--cursor <cursor>', 'resume after a cursor; --json prints one with each line'],
    limit: ['--limit <n>', 'exit after this many changes', { parse: wholeNumberOf }],
  },
  async run(context, args, options) {
    const { output } = context;
    const filter = options.key
      ? { key: keyOf(args[0], options) }
      : { prefix: bytesOf(args[0], 'the prefix', options) };
    const { cursor } = options;
    let left = options.limit ?? Number.POSITIVE_INFINITY;
    const database = await context.database();
    await untilSignal(async (signal) => {
      try {
        const watch = database.watch({ ...filter, cursor, previous: options.previous, signal });
        const start = await watch.ready;
        if (output.json) await output.value({ type: 'ready', cursor: start });
        else output.note('watching for changes');
        await output.flush();
        if (left === 0) return;
        for await (const event of watch) {
          await printEvent(output, event, options.hex);
          await output.flush();
          if (--left === 0 || output.closed) return;
        }
      } catch (error) {
        if (!signal.aborted) throw error;
      }
      if (signal.aborted && Number.isFinite(left))
        throw interrupted('fewer changes than --limit were printed');
    });
  },
});
