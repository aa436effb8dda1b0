import type { Violation } from './violation.ts';

export interface Snippet {
  readonly line: number;
  readonly code: string;
}

/** The code blocks of a document in one language, with the line at which each begins. */
export function snippetsOf(text: string, language = 'ts'): readonly Snippet[] {
  return [...text.matchAll(new RegExp(`^\`\`\`${language}\\n([\\s\\S]*?)^\`\`\`$`, 'gm'))].map((match) => ({
    line: text.slice(0, match.index).split('\n').length,
    code: match[1] as string,
  }));
}

/**
 * Checks that every snippet appears verbatim in a test, where it is run. Its imports name the installed package,
 * so `test/process/deployment/install.test.ts` checks those.
 */
export function checkSnippets(
  document: string,
  text: string,
  tests: readonly string[],
): readonly Violation[] {
  return snippetsOf(text)
    .filter(({ code }) => !tests.some((test) => test.includes(code.replace(/^(?:import .*\n)+\n/, ''))))
    .map(({ line }) => ({
      file: document,
      line,
      rule: 'the snippet stands in no test of examples/',
      advice: 'Copy it to a test there word for word, so that it is run',
    }));
}
