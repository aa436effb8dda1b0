import { readdir } from 'node:fs/promises';
import { resolvePath } from '@flotilla/server/texts';
import type { Context } from '../framework/command-spec.ts';
import type { Connections } from '../framework/connections.ts';
import type { Globals } from '../framework/globals.ts';
import { printable } from '../framework/text/bytes.ts';
import { candidatesFor } from './completion/candidates.ts';
import { escapeText, splitLine, withoutProgram } from './split-line.ts';

const KEYS_MAX = 100;
/** The terminal does not respond during a lookup. */
const LOOKUP_MS = 1_000;

/** Completes the last word of a line in the shell. Returns the replacements and the text that they replace. */
export async function completeLine(
  line: string,
  { commands, globals }: Pick<Context, 'commands' | 'globals'>,
  connections: Connections,
): Promise<[string[], string]> {
  const { finished, current } = splitLine(line);
  const { text = '', start = line.length, quote } = current ?? {};
  const before = withoutProgram(finished);
  const candidates = await candidatesFor(commands, before, text);
  // A missing directory, an unavailable cluster or a denied prefix only means that there is nothing to offer.
  const none = (): string[] => [];
  let words: readonly string[];
  if (candidates.kind === 'files') words = await paths(candidates.lead, text).catch(none);
  else if (candidates.kind === 'keys')
    words = before.includes('--hex') ? [] : await soon(keys(text, globals, connections).catch(none));
  else {
    words = candidates.words.map(({ word }) => word);
    if (before.length === 0 && 'exit'.startsWith(text)) words = [...words, 'exit'];
  }
  const typed = line.slice(start);
  const replacements = words.map((word) => {
    const isFinal = words.length === 1 && !(candidates.kind === 'files' && word.endsWith('/'));
    return `${typed}${escapeText(word.slice(text.length), quote)}${isFinal ? `${quote ?? ''} ` : ''}`;
  });
  return [replacements, typed];
}

function soon(lookup: Promise<string[]>): Promise<string[]> {
  return new Promise((resolve) => {
    const timer = setTimeout(resolve, LOOKUP_MS, []);
    void lookup.then(resolve).finally(() => clearTimeout(timer));
  });
}

async function paths(lead: string, word: string): Promise<string[]> {
  const directory = word.slice(lead.length, Math.max(lead.length, word.lastIndexOf('/') + 1));
  const entries = await readdir(resolvePath(directory || '.'), { withFileTypes: true });
  return entries
    .map((entry) => `${lead}${directory}${entry.name}${entry.isDirectory() ? '/' : ''}`)
    .filter((path) => path.startsWith(word) && !/\p{Cc}/u.test(path));
}

async function keys(prefix: string, globals: Globals, connections: Connections): Promise<string[]> {
  const database = await connections.open(globals, globals.timeoutMs);
  try {
    const range = { prefix, timeout: LOOKUP_MS, ...globals.read };
    const found = await Array.fromAsync(database.keys({ ...range, limit: KEYS_MAX }));
    // The editor inserts what all candidates have in common, which depends on the last key too.
    if (found.length === KEYS_MAX)
      found.push(...(await Array.fromAsync(database.keys({ ...range, limit: 1, reverse: true }))));
    // Binary keys and control characters cannot be typed.
    const typable = found.filter(({ key, keyBytes }) => printable(keyBytes) === key);
    return [...new Set(typable.map(({ key }) => key))];
  } finally {
    await connections.release(database);
  }
}
