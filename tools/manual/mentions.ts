// Finds the `flotilla` commands in shell code, in Markdown and in the sentences of messages.
import { splitLine } from '../../packages/cli/src/shell/split-line.ts';

export interface Mention {
  readonly line: number;
  /**
   * - `command`: runs as written, so it must be complete.
   * - `quoted`: stands in backquotes, and may be only a name, such as `flotilla backup prune --keep`.
   * - `short`: stands in backquotes without `flotilla`, so it may also be something else.
   * - `sentence`: runs on into the words of a sentence.
   */
  readonly kind: 'command' | 'quoted' | 'short' | 'sentence';
  /** The words after `flotilla`. They keep their quotes in a sentence, where a quoted word is an argument. */
  readonly words: readonly string[];
}

/** Stands for a value that is known only at run time. */
export const VALUE = 'VALUE';

/** The program, but not the user, directory, image or Kubernetes object of the same name. */
const PROGRAM =
  /(?<![\w/.@:=-]|\s-[gnou] |--name |statefulset |service |name: )(?:\S*bin\/)?flotilla(?: --)? +(?!--(?!\w))/g;
const WORD = String.raw`(?:'[^']*'|"(?:\\.|[^"\\])*"|[$<]\([^)]*\)|<[a-z.-]+>|\\.|[^\s|&;<>()'"\x60\\])+`;
const SHELL_TOKEN = new RegExp(
  String.raw`[ \t]*(?:\\\n|\d?[<>]+&?(?![a-z.-]+>) *${WORD}|(?!#)(${WORD}))`,
  'gy',
);
/** Ends at punctuation that a space follows. */
const SENTENCE_WORD = / *('[^']*'|"[^"]*"|(?:[^\s|&;<>()`,.:]|[,.:](?=[^\s,.:]))+)/gy;
const SHELLS = ['sh', 'bash', 'console'];

function lineAt(text: string, offset: number): number {
  return text.slice(0, offset).split('\n').length;
}

/** The words of the first command, without its quotes and redirections. */
function shellWords(text: string): string[] {
  return [...text.matchAll(SHELL_TOKEN)].flatMap(([, word]) =>
    word === undefined ? [] : (splitLine(word.replace(/[$<]\([^)]*\)/g, VALUE)).current?.text ?? ''),
  );
}

function sentenceWords(text: string): string[] {
  return [...text.matchAll(SENTENCE_WORD)].map(([, word = '']) => word);
}

function mentionsOf(text: string, kind: Mention['kind']): Mention[] {
  const wordsOf = kind === 'sentence' ? sentenceWords : shellWords;
  return [...text.matchAll(PROGRAM)]
    .map(({ index, 0: { length } }) => ({
      line: lineAt(text, index),
      kind,
      words: wordsOf(text.slice(index + length)),
    }))
    .filter(({ words }) => words.length > 0);
}

/** Gives the mentions in a part of a text the line numbers of the whole. */
export function within(text: string, offset: number, mentions: readonly Mention[]): Mention[] {
  return mentions.map((mention) => ({ ...mention, line: mention.line + lineAt(text, offset) - 1 }));
}

/** Passes the first group of each match to `inside`, and the rest of the text, with its line breaks, to `outside`. */
function divide(
  text: string,
  pattern: RegExp,
  inside: (part: string, match: RegExpExecArray) => readonly Mention[],
  outside: (rest: string) => readonly Mention[],
): Mention[] {
  return [
    ...[...text.matchAll(pattern)].flatMap((match) =>
      within(text, match.index, inside(match[1] ?? '', match)),
    ),
    ...outside(text.replace(pattern, (part) => `;${part.replace(/.+/g, '')}`)),
  ];
}

/** Text in which commands may stand in backquotes: a paragraph, a message or a comment. */
export function mentionsInText(text: string): Mention[] {
  const inBackquotes = (span: string): Mention[] => {
    const code = span.replace(/\s*\n[\s*/#]*/g, ' ').replaceAll('\\|', '|');
    const mentions = mentionsOf(code, 'quoted');
    return mentions.length > 0 ? mentions : [{ line: 1, kind: 'short', words: shellWords(code) }];
  };
  return divide(text, /`((?:[^`\n]|\n(?!\n))+)`/g, inBackquotes, (rest) => mentionsOf(rest, 'sentence'));
}

/** A script or a unit file. */
export function mentionsInScript(text: string): Mention[] {
  const commands = (rest: string): Mention[] => mentionsOf(rest.replace(/^Exec\w+=/gm, ''), 'command');
  return divide(text, /(?:^|[ \t])#(.*)/gm, mentionsInText, commands);
}

/** If a block has prompts, its other lines are output. */
function mentionsInSession(code: string): Mention[] {
  if (!/^\$ /m.test(code)) return mentionsInScript(code);
  return divide(code, /^\$ ((?:.*\\\n)*.*)/gm, mentionsInScript, mentionsInText);
}

export function mentionsInMarkdown(text: string): Mention[] {
  const inBlock = (language: string, { 2: code = '' }: RegExpExecArray): Mention[] =>
    (SHELLS.includes(language) ? mentionsInSession : mentionsInText)(code);
  return divide(text, /^ *```(\w*)(\n[\s\S]*?)^ *```$/gm, inBlock, mentionsInText);
}
