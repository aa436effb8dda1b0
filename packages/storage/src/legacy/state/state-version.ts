import { CorruptionError } from '@flotilla/base';
import type { Hasher } from '@flotilla/ports';
import { Commit } from '../../btree/commit.ts';
import { TreeCursor } from '../../btree/cursor.ts';
import type { PageFile } from '../../btree/page-file.ts';
import type { Tree } from '../../btree/tree.ts';
import type { KeyRange } from '../../key-range.ts';
import { COMMIT_KEY, noteOf } from '../../lmdb/commit-record.ts';
import { decodeAhead } from './state-format.ts';

/** The state file as of its last commit. */
export interface StateVersion {
  readonly records: Tree;
  readonly tails: Tree;
  /** Ranges that were written ahead of a checkpoint that did not complete. */
  readonly ahead: readonly KeyRange[];
}

/** Reads the latest version. Throws `CorruptionError`. */
export function readStateVersion(file: PageFile, hasher: Hasher): StateVersion {
  const commit = new Commit(file);
  const records = commit.table('records');
  const meta = commit.table('meta');
  const stored = new TreeCursor(file, meta, { isStrict: true }).get(COMMIT_KEY);
  if (stored === undefined && records.depth > 0) {
    throw new CorruptionError('the data file is corrupt: the record of the last commit is missing');
  }
  return { records, tails: commit.table('tails'), ahead: decodeAhead(hasher, noteOf(stored)) };
}
