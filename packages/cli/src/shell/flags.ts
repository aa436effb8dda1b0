import type { Flags, OptionsOf } from '../framework/flags.ts';

export const shellFlags = {
  history: ['--no-history', 'do not read or write the history file'],
  continueOnError: [
    '--continue-on-error',
    'without a terminal: run the remaining lines after a command fails',
  ],
} as const satisfies Flags;
export type ShellOptions = OptionsOf<typeof shellFlags>;
