import type { ChangeResult } from '@flotilla/client';
import type { Context } from '../../framework/command-spec.ts';
import type { Flags } from '../../framework/flags.ts';
import { planLines } from './move-text.ts';

/** The dry-run flag of a command that moves shards. */
export const planFlag = {
  plan: ['--plan', 'dry run: show which shards would move'],
} as const satisfies Flags;

/** Prints the result or the plan of a change. `details` are additional JSON fields. */
export async function printChange(
  context: Context,
  result: ChangeResult,
  onlyPlan: boolean,
  details: object = {},
): Promise<void> {
  const { output } = context;
  const { configNumber, changed, message, plan } = result;
  if (!onlyPlan) {
    if (output.json) await output.value({ ...result, ...details });
    else await output.line(message === '' ? `ok, config ${configNumber}` : message);
    return;
  }
  if (output.json) {
    const { moves = [], count = 0, bytes = 0, seconds = 0 } = plan ?? {};
    await output.value({ configNumber, changed, message, moves, count, bytes, seconds, ...details });
    return;
  }
  for (const line of message.split('\n')) if (line !== '') await output.line(`plan: ${line}`);
  if (plan === undefined || plan.count === 0) await output.line('no shard would move');
  else for (const line of planLines(plan)) await output.line(line);
}
