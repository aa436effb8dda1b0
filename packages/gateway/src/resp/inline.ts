const WORD = /([^ \t\r"']*)(?:"((?:\\.|[^"\\])*)"|'((?:\\'|\\(?!')|[^'\\])*)')?(?:[ \t\r]+|$)/sy;
const ESCAPES: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t', b: '\b', a: '\x07' };

function decodeEscapes(text: string): string {
  return text.replaceAll(/\\(x[0-9a-fA-F]{2}|.)/gs, (_, code: string) =>
    code.length === 3 ? String.fromCharCode(Number.parseInt(code.slice(1), 16)) : (ESCAPES[code] ?? code),
  );
}

/** Splits an inline command by the quoting rules of Redis. Returns undefined if its quotes are unbalanced. */
export function splitInline(line: string): string[] | undefined {
  const words: string[] = [];
  WORD.lastIndex = line.search(/[^ \t\r]|$/);
  while (WORD.lastIndex < line.length) {
    const match = WORD.exec(line);
    if (match === null) return undefined;
    const [, bare = '', double = '', single = ''] = match;
    words.push(bare + decodeEscapes(double) + single.replaceAll("\\'", "'"));
  }
  return words;
}
