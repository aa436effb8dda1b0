import { shellWord } from '@flotilla/base';
import type { Options } from '../command-spec.ts';

/** Tells a user of `restore --prefix` how to find the state before a delete. */
export function historyAdvice(dest: string, { prefix, hex, encryptionKey, s3Addressing }: Options): string {
  const words = [
    ...['flotilla', 'backup', 'history', dest, '--prefix', String(prefix)],
    ...(hex === true ? ['--hex'] : []),
    ...(encryptionKey === undefined ? [] : ['--encryption-key', String(encryptionKey)]),
    ...(s3Addressing === undefined ? [] : ['--s3-addressing', String(s3Addressing)]),
  ];
  return `To find the state before a delete, run: ${words.map(shellWord).join(' ')}`;
}
