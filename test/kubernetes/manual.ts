import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../support/process/running.ts';

/** Extracts the recipes of the Kubernetes manual, so that the tests run what it says. */

const sections = globSync(join(root, 'docs/operations/kubernetes*.md')).flatMap((page) =>
  readFileSync(page, 'utf8').split(/^##+ /m),
);

/** Returns the first block of commands under a heading. Each command must run only if the previous one has succeeded. */
export function recipe(heading: string): string {
  const section = sections.find((text) => text.startsWith(`${heading}\n`)) ?? '';
  const block = /^```console\n(.*?)\n```$/ms.exec(section)?.[1];
  if (block === undefined) throw new Error(`the Kubernetes manual has no commands under "${heading}"`);
  const lines = block.split('\n').slice(0, -1);
  const unchained = lines.find((line) => !line.endsWith(' &&'));
  if (unchained !== undefined)
    throw new Error(`"${heading}" would continue after a failure of: ${unchained}`);
  return block;
}

/** Replaces the manual's example values. Each of them must occur. */
export function substitute(text: string, values: Readonly<Record<string, string>>): string {
  return Object.entries(values).reduce((result, [example, value]) => {
    if (!result.includes(example)) throw new Error(`"${example}" does not occur in:\n${result}`);
    return result.replaceAll(example, () => value);
  }, text);
}
