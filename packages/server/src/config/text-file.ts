import { readSecretBytes } from './secret-input.ts';

/** Reads a file of tokens or PEM blocks, which may have a byte order mark. Windows PowerShell saves text as UTF-16. */
export function readTextFile(path: string): string {
  const bytes = readSecretBytes(path);
  const mark = bytes.toString('hex', 0, 2);
  if (mark === 'fffe' || bytes[1] === 0) return new TextDecoder('utf-16le').decode(bytes);
  return new TextDecoder(mark === 'feff' || bytes[0] === 0 ? 'utf-16be' : 'utf-8').decode(bytes);
}
