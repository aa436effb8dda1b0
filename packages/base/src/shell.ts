/** Builds commands that are safe to paste into a POSIX shell. */

/** Quotes a word, unless the shell takes it literally. */
export function shellWord(word: string): string {
  return /^[\w@%+:,./-][\w@%+=:,./-]*$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`;
}

/** A template tag that makes each interpolated value one shell word. */
export function shell(parts: TemplateStringsArray, ...values: readonly (string | number)[]): string {
  return parts.reduce((line, part, at) => `${line}${shellWord(String(values[at - 1]))}${part}`);
}
