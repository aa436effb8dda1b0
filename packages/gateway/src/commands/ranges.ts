import type { Db, RangeOptions } from '@flotilla/client';
import { toBinary, toBytes } from '../binary.ts';
import { type StoredRange, storedKey, storedRanges, visibleKey } from '../databases.ts';
import { Claim } from '../execution/value-budget.ts';
import { limits } from '../limits.ts';
import { checkResultSize, OK, type Reply, sizeOf } from '../resp/reply.ts';
import type { Session } from '../server/session.ts';
import { int64, syntaxError } from './arguments.ts';
import type { Args, Commands } from './command.ts';
import { Glob } from './glob.ts';

function parseScanOptions(words: readonly string[]): { glob: Glob; limit: number; type: string } {
  let pattern = '*';
  let count = 10;
  let type = 'string';
  for (let at = 0; at < words.length; at += 2) {
    const name = words[at]?.toLowerCase();
    const value = words[at + 1];
    if (value === undefined) throw syntaxError();
    if (name === 'match') pattern = value;
    else if (name === 'type') type = value.toLowerCase();
    else if (name === 'count' && int64(value) > 0n) count = Number(value);
    else throw syntaxError();
  }
  return { glob: new Glob(pattern), limit: Math.min(count, limits.scanCount), type };
}

function bytesOf(range: StoredRange): RangeOptions {
  return Object.fromEntries(Object.entries(range).map(([name, bound]) => [name, toBytes(bound)]));
}

/** The keys of the connection's database that start with `prefix`, in order. */
async function* keysOf(
  { db, database, signal }: Session,
  prefix: string,
  limit?: number,
  after?: string,
): AsyncGenerator<string> {
  const position = after === undefined ? {} : { after: toBytes(storedKey(database, after)) };
  let count = 0;
  for (const range of storedRanges(database, prefix)) {
    if (count === limit) return;
    const rest = limit === undefined ? {} : { limit: limit - count };
    for await (const { keyBytes } of db.keys({ ...bytesOf(range), ...position, ...rest, signal })) {
      count++;
      yield visibleKey(database, toBinary(keyBytes));
    }
  }
}

async function scan(session: Session, [cursor, ...words]: Args): Promise<Reply> {
  const { cursors } = session.shared;
  const owner = `${session.database} ${session.login.id}`;
  const after = cursor === '0' ? undefined : cursors.resume(owner, cursor);
  const { glob, limit, type } = parseScanOptions(words);
  if (type !== 'string') return ['0', []];
  const page: string[] = [];
  for await (const key of keysOf(session, glob.prefix, limit, after)) page.push(key);
  const last = page[limit - 1];
  return [
    last === undefined ? '0' : cursors.add(owner, last, cursor),
    page.filter((key) => glob.matches(key)),
  ];
}

async function keys(session: Session, [pattern]: Args): Promise<Reply> {
  const glob = new Glob(pattern);
  const found: string[] = [];
  using claim = new Claim(session.shared.values);
  let bytes = 0;
  for await (const key of keysOf(session, glob.prefix)) {
    if (!glob.matches(key)) continue;
    bytes += sizeOf(key);
    checkResultSize(bytes);
    claim.resize(bytes);
    found.push(key);
  }
  return found;
}

async function dbsize({ db, database, signal }: Session): Promise<Reply> {
  let size = 0;
  for (const range of storedRanges(database, '')) size += await db.count({ ...bytesOf(range), signal });
  return size;
}

async function flush(db: Db, ranges: readonly StoredRange[], args: Args): Promise<Reply> {
  if (args.length > 1 || !args.every((mode) => /^a?sync$/i.test(mode))) throw syntaxError();
  let deleted = 0;
  try {
    for (const range of ranges) deleted += (await db.deleteRange(bytesOf(range))).deleted;
  } catch (error) {
    // The outcome that the error states is only that of the last range.
    throw deleted === 0 ? error : new Error((error as Error).message);
  }
  return OK;
}

export const rangeCommands: Commands = {
  scan: { arity: -2, run: scan },
  keys: { arity: 2, run: keys },
  dbsize: { arity: 1, run: dbsize },
  flushdb: {
    arity: -1,
    writes: true,
    run: ({ db, database }, args) => flush(db, storedRanges(database, ''), args),
  },
  flushall: { arity: -1, writes: true, run: ({ db }, args) => flush(db, [{ prefix: '' }], args) },
};
