// Checks the `flotilla` commands in a file of any type.
import { snippetsOf } from '../tidy/doc-snippets.ts';
import type { Violation } from '../tidy/violation.ts';
import { checkMention } from './check-mention.ts';
import { mentionsInManifest } from './manifest-mentions.ts';
import { type Mention, mentionsInMarkdown, mentionsInScript, mentionsInText } from './mentions.ts';
import { mentionsInSource } from './source-mentions.ts';

/** Text that starts with the program's name, but is no command. */
const NOT_COMMANDS = [
  // Sentences.
  'needs Node',
  'for bash',
  'for zsh',
  'for fish',
  // Completion scripts.
  'found',
  'flotilla',
  '-f -a',
  // Inputs of signatures and key derivation.
  'backup key ID',
  'backup file',
  'backup manifest',
  'evidence 1',
];

/** Removed commands, which only the changelog may name. */
const REMOVED = ['upgrade rollback', 'dump --snapshot'];

/** Quotes the commands of other programs without their names. */
const COMPARISON = 'docs/guide/coming-from.md';

function mentionsIn(path: string, text: string): readonly Mention[] {
  if (/\.m?[jt]s$/.test(path)) return text.includes('flotilla ') ? mentionsInSource(path, text) : [];
  if (/\.(?:service|sh)$/.test(path)) return mentionsInScript(text);
  if (path.endsWith('.yaml')) return [...mentionsInManifest(text), ...mentionsInText(text)];
  if (!path.endsWith('.md')) return mentionsInText(text);
  const manifests = snippetsOf(text, 'yaml').flatMap(({ line, code }) =>
    mentionsInManifest(code).map((mention) => ({ ...mention, line: line + mention.line })),
  );
  return [...mentionsInMarkdown(text), ...manifests];
}

export async function checkCommands(file: string, text: string): Promise<readonly Violation[]> {
  const violations: Violation[] = [];
  for (const mention of mentionsIn(file, text)) {
    if (file === COMPARISON && mention.kind === 'short') continue;
    const command = mention.words.join(' ');
    if (NOT_COMMANDS.some((start) => command.startsWith(start))) continue;
    if (file === 'CHANGELOG.md' && REMOVED.includes(command)) continue;
    const error = await checkMention(mention);
    if (error === undefined) continue;
    violations.push({
      file,
      line: mention.line,
      rule: `flotilla ${command}: ${error.replace(/\. See flotilla .*/, '')}`,
      advice: 'Correct the command. If the text is none, reword it or list it in tools/manual/check-file.ts',
    });
  }
  return violations;
}
