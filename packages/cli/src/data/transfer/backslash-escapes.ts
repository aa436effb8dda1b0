import { CommandFailure } from '../../framework/failure.ts';
import { quoted } from './record.ts';

/** The backslash escapes that PostgreSQL's `COPY` and `mysql --batch` write in cells. */

const NULL = '\\N';
const CHARACTERS: Readonly<Record<string, string>> = {
  '\\': '\\',
  '0': '\0',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
};
const ESCAPE = /\\(.?)/gs;

/** Returns null for SQL's NULL. */
export function unescapeCell(cell: string): string | null {
  if (cell === NULL) return null;
  return cell.replace(ESCAPE, (text, letter: string) => {
    const character = CHARACTERS[letter];
    if (character !== undefined) return character;
    throw new CommandFailure(
      letter === ''
        ? 'a cell ends with a backslash: export with COPY and its default delimiter, or with mysql --batch'
        : `${quoted(text)} is not an escape of COPY or mysql --batch: --escapes literal stores cells as written`,
    );
  });
}

/** Whether a cell may have been written with escapes. Apart from NULL, only TSV commonly has them. */
export function mayBeEscaped(cell: string, isTsv: boolean): boolean {
  if (!cell.includes('\\')) return false;
  if (!isTsv || cell === NULL) return cell === NULL;
  for (const [, letter = ''] of cell.matchAll(ESCAPE)) if (CHARACTERS[letter] === undefined) return false;
  return true;
}
