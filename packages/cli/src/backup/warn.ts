import type { Output } from '../output.ts';

/** Prints a warning about one backup. */
export function warn(output: Output, warning: Readonly<Record<'event' | 'id' | 'message', string>>): void {
  output.note(output.json ? JSON.stringify(warning) : `warning: ${warning.message}`);
}
