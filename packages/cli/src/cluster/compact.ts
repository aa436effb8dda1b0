import { formatBytes } from '@flotilla/base';
import { defineCommand } from '../framework/command-spec.ts';
import { interrupted, untilSignal } from '../framework/signals/until-signal.ts';
import { Progress } from '../framework/text/progress.ts';

export const compactCommand = defineCommand({
  usage: 'compact <store>',
  summary: "merge a store's tables now to free the space of old records, while the store serves",
  examples: ['compact s1', 'compact s1 --json'],
  async run(context, args) {
    const { output } = context;
    const database = await context.database();
    const progress = new Progress(output, 'KiB');
    const result = await untilSignal(async (signal) => {
      try {
        return await database.admin.compact(args[0], {
          signal,
          onProgress: ({ done, total, copiedBytes }) =>
            progress.update(done, total, Math.round(copiedBytes / 1024)),
        });
      } catch (error) {
        if (!signal.aborted) throw error;
        throw interrupted('the compaction continues in the background: run the command again to follow it');
      } finally {
        progress.clear();
      }
    });
    const { store, bytesBefore, bytesAfter } = result;
    if (output.json) await output.value(result);
    else
      await output.line(
        `compacted the state of ${store} from ${formatBytes(bytesBefore)} to ${formatBytes(bytesAfter)}`,
      );
  },
});
