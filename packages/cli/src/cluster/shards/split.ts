import { plural, startsWithBytes } from '@flotilla/base';
import type { Db, SplitOptions, SplitResult } from '@flotilla/client';
import type { Context } from '../../framework/command-spec.ts';
import { interrupted, untilSignal } from '../../framework/signals/until-signal.ts';
import { WaitProgress } from '../../framework/text/wait-progress.ts';
import { boundText } from './list.ts';

/** `shards split` and `shards spread`. */

/** Shows the progress of splits, and then prints `state`, which holds afterwards. */
async function followSplits(
  { output, database }: Context,
  state: string,
  split: (admin: Db['admin'], options: SplitOptions) => Promise<SplitResult>,
): Promise<void> {
  const { admin } = await database();
  const progress = new WaitProgress(output, 'split');
  const onProgress: SplitOptions['onProgress'] = ({ done, total, message }) => {
    if (!output.json || output.showsProgress)
      progress.update({ done, total, share: done / total, bytes: 0, obstacle: message });
  };
  const result = await untilSignal(async (signal) => {
    try {
      return await split(admin, { signal, onProgress });
    } catch (error) {
      if (!signal.aborted) throw error;
      throw interrupted(
        'an open split continues: repeat the command to finish, or run flotilla shards cancel',
      );
    } finally {
      progress.clear();
    }
  });
  if (output.json) await output.value(result);
  else if (result.changed)
    await output.line(`${state}; the cluster has ${plural(result.shardCount, 'shard')}`);
  else await output.line(`nothing to do: ${state}`);
}

export function splitAt(context: Context, key: Uint8Array, isHex: boolean): Promise<void> {
  const state = `a shard starts at ${boundText(key, isHex)}`;
  return followSplits(context, state, (admin, options) => admin.splitAt(key, options));
}

export async function spread(
  context: Context,
  prefix: Uint8Array,
  shards: number,
  isHex: boolean,
): Promise<void> {
  const state = `${boundText(prefix, isHex)} is spread over at least ${plural(shards, 'shard')}`;
  await followSplits(context, state, (admin, options) => admin.spread(prefix, { ...options, shards }));
  const { admin } = await context.database();
  const ordered = (await admin.shards()).filter(
    ({ from, modulus }) => modulus === 1 && startsWithBytes(from, prefix),
  );
  if (ordered.length > 0)
    context.output.note(
      `the middle of the prefix keeps ${plural(ordered.length, 'ordered range')}, which can still split at keys: see flotilla shards`,
    );
}
