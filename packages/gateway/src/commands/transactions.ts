import { toBytes } from '../binary.ts';
import { storedKey } from '../databases.ts';
import { readEach } from '../execution/commit.ts';
import { Claim } from '../execution/value-budget.ts';
import { ABORTED_EXEC, Access, needsCommit, type Operation, WorkingSet } from '../execution/working-set.ts';
import { checkResultSize, OK, type Reply, ReplyError, sizeOf } from '../resp/reply.ts';
import type { PendingTransaction } from '../server/pending-transaction.ts';
import type { Session } from '../server/session.ts';
import { type Args, type Commands, distinctKeys, keyless } from './command.ts';

function multi({ transaction }: Session): Reply {
  if (transaction.isOpen) throw new ReplyError('ERR MULTI calls can not be nested');
  transaction.isOpen = true;
  return OK;
}

function combine({ queued, watched, absences, hasChanged }: PendingTransaction): Operation {
  if (hasChanged) return ABORTED_EXEC;
  return {
    absences,
    keys: distinctKeys([...watched.keys(), ...queued.flatMap(({ keys }) => keys)]),
    access: queued.reduce<number>((bits, { access }) => bits | access, watched.size > 0 ? Access.value : 0),
    isScript: queued.some(({ isScript }) => isScript),
    listsKeys: queued.some(({ listsKeys }) => listsKeys),
    async apply(data) {
      for (const [key, version] of watched) if (!data.hasVersion(key, version)) return { type: 'null-array' };
      let bytes = 0;
      const replies: Reply[] = [];
      for (const operation of queued) {
        const reply = await operation.apply(data);
        bytes += sizeOf(reply);
        checkResultSize(bytes);
        data.checkSize();
        replies.push(reply);
      }
      return replies;
    },
  };
}

async function exec(session: Session): Promise<Reply> {
  const { transaction } = session;
  const { isOpen, hasFailed, database } = transaction;
  if (!isOpen) throw new ReplyError('ERR EXEC without MULTI');
  session.endTransaction();
  if (hasFailed) throw new ReplyError('EXECABORT Transaction discarded because of previous errors.');
  const operation = combine(transaction);
  const reply = needsCommit(operation)
    ? ((await session.login.executor.run([operation]))[0] as Reply)
    : await operation.apply(new WorkingSet());
  if (Array.isArray(reply)) session.database = database ?? session.database;
  return reply;
}

function discard(session: Session): Reply {
  if (!session.transaction.isOpen) throw new ReplyError('ERR DISCARD without MULTI');
  return unwatch(session);
}

async function watch({ db, database, transaction, shared }: Session, args: Args): Promise<Reply> {
  if (transaction.isOpen) throw new ReplyError('ERR WATCH inside MULTI is not allowed');
  try {
    const added = distinctKeys(args.map((key) => storedKey(database, key))).filter(
      (key) => !transaction.watched.has(key),
    );
    using claim = new Claim(shared.values);
    await readEach(db.readingEachKey(), added, claim, (key, record) =>
      transaction.watch(key, record?.version ?? 0),
    );
    const absent = added.filter((key) => transaction.watched.get(key) === 0);
    if (absent.length === 0) return OK;
    const absence = await db.markAbsent(absent.map(toBytes));
    if (absence === undefined) transaction.hasChanged = true;
    else transaction.absences.push(absence);
  } catch (error) {
    // A pipelined EXEC must not run without its condition.
    transaction.hasFailed = true;
    throw error;
  }
  return OK;
}

function unwatch(session: Session): Reply {
  session.endTransaction();
  return OK;
}

export const transactionCommands: Commands = {
  multi: { arity: 1, inMulti: 'run', run: multi },
  exec: { arity: 1, inMulti: 'run', writes: true, run: exec },
  discard: { arity: 1, inMulti: 'run', run: discard },
  watch: { arity: -2, inMulti: 'run', run: watch },
  unwatch: { arity: 1, inMulti: keyless(1, () => OK), run: unwatch },
};
