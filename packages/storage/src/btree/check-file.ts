import { checkMetaPages } from '../meta-pages.ts';
import { Commit } from './commit.ts';
import { TreeCursor } from './cursor.ts';
import { PageFile } from './page-file.ts';

/** Recovery reads the whole log anyway. The large tables of the state are checked page by page as they are used. */
const tablesOf = {
  log: { eager: ['meta', 'replicas', 'hard', 'runs'], lazy: [] },
  state: { eager: ['meta'], lazy: ['records', 'tails'] },
} as const;

/** Checks the structure of an established data file before LMDB, which trusts every page, opens it. Throws if it is corrupt. */
export function checkDataFile(path: string, environment: keyof typeof tablesOf): void {
  const file = new PageFile(path, checkMetaPages(path));
  try {
    const commit = new Commit(file);
    const { eager, lazy } = tablesOf[environment];
    for (const name of lazy) commit.table(name);
    for (const name of eager) {
      const cursor = new TreeCursor(file, commit.table(name), { isStrict: true });
      for (const index of cursor.all()) cursor.checkOverflow(index);
    }
  } finally {
    file.close();
  }
}
