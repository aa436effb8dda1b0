import { storedRanges } from '../databases.ts';
import { Claim } from '../execution/value-budget.ts';
import { checkResultSize, type Reply, sizeOf } from '../resp/reply.ts';
import type { Session } from '../server/session.ts';
import type { Args, Commands } from './command.ts';
import { Glob } from './glob.ts';
import { bytesOf, cursorOwner, type KeySource, keysOf, pageOf, parseScanOptions } from './listing.ts';

function sourceOf({ db, signal }: Session): KeySource {
  return (range) => db.keys({ ...range, signal });
}

async function scan(session: Session, [cursor, ...words]: Args): Promise<Reply> {
  const { cursors } = session.shared;
  const { database } = session;
  const owner = cursorOwner(database, session.login.id);
  const after = cursor === '0' ? undefined : cursors.resume(owner, cursor);
  const { pattern, limit, type } = parseScanOptions(words);
  const glob = new Glob(pattern);
  if (type !== 'string') return ['0', []];
  const page = await pageOf(sourceOf(session), { database, prefix: glob.prefix, limit, after });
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
  for await (const key of keysOf(sourceOf(session), { database: session.database, prefix: glob.prefix })) {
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

export const rangeCommands: Commands = {
  scan: { arity: -2, run: scan },
  keys: { arity: 2, run: keys },
  dbsize: { arity: 1, run: dbsize },
};
