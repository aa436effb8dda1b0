// Finds a code fragment in a source text, ignoring whitespace, comments and trailing commas.
import jsTokens from 'js-tokens';

export interface Span {
  readonly start: number;
  readonly end: number;
}

interface Token extends Span {
  readonly value: string;
}

const LAYOUT = new Set(['WhiteSpace', 'LineTerminatorSequence', 'SingleLineComment', 'MultiLineComment']);

function isClosingBracket(token: Token | undefined): boolean {
  return token !== undefined && /^[)\]}]$/.test(token.value);
}

function tokenize(text: string): readonly Token[] {
  const tokens: Token[] = [];
  let end = 0;
  for (const { type, value } of jsTokens(text)) {
    end += value.length;
    if (!LAYOUT.has(type)) tokens.push({ value, start: end - value.length, end });
  }
  return tokens;
}

function isTrailingComma(tokens: readonly Token[], at: number): boolean {
  return tokens[at]?.value === ',' && isClosingBracket(tokens[at + 1]);
}

/** The last token of the match that starts at `source[first]`, if there is one. */
function matchAt(source: readonly Token[], first: number, fragment: readonly Token[]): Token | undefined {
  let at = first;
  for (const { value } of fragment) {
    if (value !== ',' && isTrailingComma(source, at)) at++;
    if (source[at]?.value === value) at++;
    else if (value !== ',' || !isClosingBracket(source[at])) return undefined;
  }
  return source[at - 1];
}

/** Every occurrence of `fragment`, which must begin and end with a whole token. */
export function findCode(text: string, fragment: string): readonly Span[] {
  const source = tokenize(text);
  const wanted = tokenize(fragment);
  return source.flatMap(({ value, start }, at) => {
    const last = value === wanted[0]?.value ? matchAt(source, at, wanted) : undefined;
    return last === undefined ? [] : [{ start, end: last.end }];
  });
}
