import { createHash, timingSafeEqual } from 'node:crypto';
import { parseTokens } from '../config/texts.ts';

function digest(token: string): Buffer {
  return createHash('sha256').update(token).digest();
}

/** The form in which the cluster stores the tokens of users. */
export function tokenHash(token: string): string {
  return digest(token).toString('hex');
}

/** Checks tokens in constant time. */
export class TokenList {
  readonly #digests: readonly Buffer[];

  constructor(text: string) {
    this.#digests = parseTokens(text).map(digest);
  }

  has(token: string): boolean {
    const given = digest(token);
    let found = false;
    for (const known of this.#digests) if (timingSafeEqual(known, given)) found = true;
    return found;
  }
}
