import { limits } from '../limits.ts';
import { ReplyError } from '../resp/reply.ts';

const STAR = Symbol('*');
const TOKEN = /\[(\^?)((?:\\.|[^\]]-.|[^\]])*)\]?|\\?(.)/gs;
const CLASS_MEMBER = /\\(.)|(.)-(.)|./gs;

type Token = typeof STAR | string | ((character: string) => boolean);

function tokenOf([text, negation, members = '', literal]: RegExpExecArray): Token {
  if (text === '*') return STAR;
  if (text === '?') return () => true;
  if (literal !== undefined) return literal;
  const ranges = Array.from(
    members.matchAll(CLASS_MEMBER),
    ([member, single = member, from = single, to = single]) =>
      from <= to ? { from, to } : { from: to, to: from },
  );
  return (character) =>
    ranges.some(({ from, to }) => from <= character && character <= to) === (negation === '');
}

/** A Redis pattern. It is not converted to a regular expression, which could take exponential time. */
export class Glob {
  /** What every match starts with. */
  readonly prefix: string;
  readonly #tokens: readonly Token[];

  constructor(pattern: string) {
    if (pattern.length > limits.keyBytes)
      throw new ReplyError(`ERR a pattern can have at most ${limits.keyBytes} bytes`);
    this.#tokens = Array.from(pattern.matchAll(TOKEN), tokenOf);
    let prefix = '';
    for (const token of this.#tokens) {
      if (typeof token !== 'string') break;
      prefix += token;
    }
    this.prefix = prefix;
  }

  matches(text: string): boolean {
    let next = 0;
    // Only the last star ever has to match more.
    let star: { readonly next: number; end: number } | undefined;
    for (let at = 0; at < text.length;) {
      const token = this.#tokens[next++];
      if (token === STAR) {
        star = { next, end: at };
      } else if (typeof token === 'function' ? token(text.charAt(at)) : token === text[at]) {
        at++;
      } else {
        if (star === undefined) return false;
        next = star.next;
        at = ++star.end;
      }
    }
    return this.#tokens.slice(next).every((token) => token === STAR);
  }
}
