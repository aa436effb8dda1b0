import { formatList } from '@flotilla/base';
import { processDirectories } from '@flotilla/server/texts';
import type { Output } from './output.ts';

/** For offline commands, which would otherwise appear to cover all stores of `--processes`. */
export function warnOfOtherDirectories(data: string, output: Output): void {
  const others = processDirectories(data).map(({ path }) => path);
  if (others.length === 0) return;
  const message = `this covers only the first store of the machine: repeat the command for ${formatList(others)}`;
  output.warn(message);
}
