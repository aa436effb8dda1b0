import { wholeNumberOf } from '../../framework/data-arguments.ts';
import type { Flags, OptionsOf } from '../../framework/flags.ts';

export const queueFlags = {
  namespace: ['--namespace <prefix>', 'the prefix that the application passes to db.namespace'],
  state: [
    '--state <state>',
    'only jobs in this state; without it, all but the incomplete ones',
    { choices: ['failed', 'running', 'due', 'delayed', 'incomplete'] },
  ],
  limit: ['--limit <n>', 'maximum number of jobs', { parse: wholeNumberOf }],
  failed: ['--failed', 'all failed jobs, in place of an ID'],
  yes: ['--yes', 'do not ask on a terminal before removing all failed jobs'],
} as const satisfies Flags;
export type QueueOptions = OptionsOf<typeof queueFlags>;
