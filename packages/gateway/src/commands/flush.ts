import { storedRanges } from '../databases.ts';
import { isDenial } from '../execution/failures.ts';
import { OK, type Reply, ReplyError } from '../resp/reply.ts';
import type { Session } from '../server/session.ts';
import { syntaxError } from './arguments.ts';
import type { Args, Commands } from './command.ts';
import { bytesOf } from './listing.ts';

/** Deletes the keys of one database, or of all if none is given. */
async function flush({ db, login, address, shared }: Session, args: Args, database?: number): Promise<Reply> {
  if (args.length > 1 || !args.every((mode) => /^a?sync$/i.test(mode))) throw syntaxError();
  const isAll = database === undefined;
  if (!shared.hasPrefix && (isAll || database === 0))
    throw new ReplyError(
      'ERR database 0 also has the keys of native clients, so nothing was deleted: start the gateway with --prefix, or use FLUSHDB in another database',
    );
  const record = { identity: `user ${login.user}`, from: address, action: isAll ? 'flushall' : 'flushdb' };
  // The other databases have no keys of native clients, and a plain range delete is faster.
  const method = isAll || database === 0 ? 'deleteRange' : 'deleteWholeRange';
  let deleted = 0;
  try {
    for (const range of isAll ? [{ prefix: '' }] : storedRanges(database, ''))
      deleted += (await db[method](bytesOf(range))).deleted;
  } catch (error) {
    shared.audit({ ...record, result: isDenial(error) ? 'denied' : 'failed', details: { database } });
    // The outcome that the error states is only that of the last range.
    throw deleted === 0 ? error : new Error((error as Error).message);
  }
  shared.audit({ ...record, result: 'ok', details: { database, deleted } });
  return OK;
}

export const flushCommands: Commands = {
  flushdb: { arity: -1, writes: true, run: (session, args) => flush(session, args, session.database) },
  flushall: { arity: -1, writes: true, run: flush },
};
