import type { Output } from '../../framework/output.ts';

/** Prints a warning about a destination, or about the backup `id`. */
export function warn(
  output: Output,
  warning: { readonly event: string; readonly id?: string; readonly message: string },
): void {
  output.note(output.json ? JSON.stringify(warning) : `warning: ${warning.message}`);
}
