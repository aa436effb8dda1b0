import type { Commands } from '../../framework/command-spec.ts';
import { splitLine } from '../split-line.ts';
import { candidatesFor } from './candidates.ts';

/** Returns the lines that a completion script expects for a command line, which ends at the cursor. */
export async function answerScript(commands: Commands, line: string): Promise<readonly string[]> {
  const { finished, current } = splitLine(line);
  const found = await candidatesFor(commands, finished.slice(1), current?.text ?? '');
  if (found.kind === 'files') return [':files'];
  if (found.kind === 'keys') return [];
  return found.words.map(({ word, description }) => (description ? `${word}\t${description}` : word));
}
