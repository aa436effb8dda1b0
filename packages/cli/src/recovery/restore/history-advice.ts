import { shellWord } from '@flotilla/base';
import type { PrefixOptions } from './flags.ts';

/** Tells a user of `restore --prefix` how to find the state before a delete. */
export function historyAdvice(
  dest: string,
  { prefix, hex, encryptionKey, s3Addressing }: PrefixOptions,
): string {
  const words = [
    ...['flotilla', 'backup', 'history', dest, '--prefix', prefix],
    ...(hex ? ['--hex'] : []),
    ...(encryptionKey === undefined ? [] : ['--encryption-key', encryptionKey]),
    ...(s3Addressing === undefined ? [] : ['--s3-addressing', s3Addressing]),
  ];
  return `To find the state before a delete, run: ${words.map(shellWord).join(' ')}`;
}
