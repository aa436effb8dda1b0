import { toBinary, toBytes } from '../binary.ts';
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

async function scan({ login, shared: { cursors } }: Session, [cursor, ...words]: Args): Promise<Reply> {
  const position = cursor === '0' ? {} : { after: toBytes(cursors.resume(login.id, cursor)) };
  const { glob, limit, type } = parseScanOptions(words);
  if (type !== 'string') return ['0', []];
  const page: string[] = [];
  for await (const { keyBytes } of login.executor.db.keys({
    prefix: toBytes(glob.prefix),
    limit,
    ...position,
  }))
    page.push(toBinary(keyBytes));
  const last = page[limit - 1];
  return [
    last === undefined ? '0' : cursors.add(login.id, last, cursor),
    page.filter((key) => glob.matches(key)),
  ];
}

async function keys({ db, signal, shared }: Session, [pattern]: Args): Promise<Reply> {
  const glob = new Glob(pattern);
  const found: string[] = [];
  using claim = new Claim(shared.values);
  let bytes = 0;
  for await (const { keyBytes } of db.keys({ prefix: toBytes(glob.prefix), signal })) {
    const key = toBinary(keyBytes);
    if (!glob.matches(key)) continue;
    bytes += sizeOf(key);
    checkResultSize(bytes);
    claim.resize(bytes);
    found.push(key);
  }
  return found;
}

async function flush({ db }: Session, args: Args): Promise<Reply> {
  if (args.length > 1 || !args.every((mode) => /^a?sync$/i.test(mode))) throw syntaxError();
  await db.deleteRange({ prefix: '' });
  return OK;
}

export const rangeCommands: Commands = {
  scan: { arity: -2, run: scan },
  keys: { arity: 2, run: keys },
  dbsize: { arity: 1, run: ({ db, signal }) => db.count({ signal }) },
  flushdb: { arity: -1, writes: true, run: flush },
  flushall: { arity: -1, writes: true, run: flush },
};
