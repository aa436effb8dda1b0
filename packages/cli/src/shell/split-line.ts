import { CommandFailure } from '../framework/failure.ts';

/** Splits a line into words with the quoting rules of a POSIX shell, but expands nothing. */

interface OpenWord {
  readonly text: string;
  /** The offset of the word in the line. */
  readonly start: number;
  /** The quote that is still open, if any. */
  readonly quote: string | undefined;
}

export interface SplitLine {
  readonly finished: readonly string[];
  /** The word that reaches the end of the line. */
  readonly current: OpenWord | undefined;
  /** Why the line must not be run. */
  readonly problem: string | undefined;
}

/** Taken literally, these would turn `put a b; get a` or `dump "" > file` into something else. */
const OPERATORS = '|&;<>';

export function splitLine(line: string): SplitLine {
  const finished: string[] = [];
  let text = '';
  let start: number | undefined;
  let quote: string | undefined;
  let problem: string | undefined;
  for (let at = 0; at < line.length; at++) {
    const character = line.charAt(at);
    if (quote === undefined && ' \t\n'.includes(character)) {
      if (start !== undefined) finished.push(text);
      text = '';
      start = undefined;
      continue;
    }
    if (start === undefined && character === '#') break;
    start ??= at;
    if (character === quote) quote = undefined;
    else if (character === '\\' && (quote === undefined || (quote === '"' && isEscapable(line[at + 1])))) {
      if (++at === line.length) problem ??= 'the line ends with a backslash: a command must be on one line';
      text += line.charAt(at);
    } else if (quote !== undefined) text += character;
    else if (character === '"' || character === "'") {
      if (character === '"' && '{['.includes(line.charAt(start)))
        problem ??= `JSON would lose its double quotes: enclose it in single quotes, like '{"a":1}'`;
      quote = character;
    } else {
      if (OPERATORS.includes(character))
        problem ??= `${character} is not supported: write one command per line, and quote a literal ${character}`;
      text += character;
    }
  }
  if (quote !== undefined) problem ??= `the closing ${quote} is missing`;
  return { finished, current: start === undefined ? undefined : { text, start, quote }, problem };
}

/** Whether a backslash escapes this character within double quotes. Before any other, it is literal. */
function isEscapable(character: string | undefined): boolean {
  return character !== undefined && '"\\$`'.includes(character);
}

/** Drops a leading `flotilla`, so that commands can be pasted from the manual. */
export function withoutProgram(words: readonly string[]): readonly string[] {
  return words[0] === 'flotilla' ? words.slice(1) : words;
}

/** Returns the arguments of a complete line. Throws if it must not be run. */
export function argumentsOf(line: string): readonly string[] {
  const { finished, current, problem } = splitLine(line);
  if (problem !== undefined) throw new CommandFailure(problem);
  return withoutProgram(current === undefined ? finished : [...finished, current.text]);
}

/** Escapes text that continues a word, in which `quote` is open. */
export function escapeText(text: string, quote: string | undefined): string {
  if (quote === "'") return text.replaceAll("'", `'\\''`);
  return text.replaceAll(quote === '"' ? /["\\]/g : /[ "'\\#|&;<>]/g, '\\$&');
}
