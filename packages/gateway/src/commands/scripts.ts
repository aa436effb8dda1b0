import { hash } from 'node:crypto';
import { toBytes } from '../binary.ts';
import { isValidKey, storedKey } from '../databases.ts';
import { Access, type Operation, type WorkingSet } from '../execution/working-set.ts';
import { OK, type Reply, ReplyError } from '../resp/reply.ts';
import { Invocation, type Script } from '../scripts/invocation.ts';
import type { Session } from '../server/session.ts';
import { int64 } from './arguments.ts';
import { type Args, type Commands, distinctKeys, type PreparedCommand } from './command.ts';

// An operation can be applied several times. It uses the script cache only the first time, which is in request order.

function scriptOf(source: string): Script {
  return { sha: hash('sha1', toBytes(source)), source };
}

function keyCountOf(text: string, available: number): number {
  const count = Number(int64(text));
  if (count > available) throw new ReplyError("ERR Number of keys can't be greater than number of args");
  if (count < 0) throw new ReplyError("ERR Number of keys can't be negative");
  return count;
}

const LISTING_CALL = /call\(\s*['"](keys|scan)['"]/i;

function evaluate(by: 'source' | 'sha', isReadOnly: boolean): PreparedCommand {
  return {
    arity: -3,
    prepare({ login: { id, scripts }, shared, nextDatabase: database }, [text, countText, ...words]) {
      const count = keyCountOf(countText, words.length);
      const request = { keys: words.slice(0, count), args: words.slice(count), isReadOnly, database };
      // An invalid key fails the command that uses it.
      const keys = distinctKeys(
        request.keys.filter((key) => isValidKey(database, key)).map((key) => storedKey(database, key)),
      );
      const invocation = new Invocation(shared, id);
      const find = (): Script | null => {
        if (by === 'source') return scriptOf(text);
        const sha = text.toLowerCase();
        const source = scripts.get(sha);
        return source === undefined ? null : { sha, source };
      };
      let script: Script | null | undefined;
      return {
        keys,
        access: Access.value | Access.expiry | (isReadOnly ? 0 : Access.write),
        isScript: true,
        listsKeys: LISTING_CALL.test((by === 'source' ? text : find()?.source) ?? ''),
        async apply(data) {
          if (script === undefined) script = find();
          if (script === null) return new ReplyError('NOSCRIPT No matching script. Please use EVAL.');
          const isCached = by === 'sha' || invocation.isValid;
          try {
            return await invocation.call(script, request, data, keys);
          } finally {
            if (!isCached && invocation.isValid) scripts.add(script.sha, script.source);
          }
        },
      };
    },
  };
}

function cacheCommand(
  arity: number,
  run: (session: Session, args: Args, data: WorkingSet) => Reply | Promise<Reply>,
): PreparedCommand {
  return {
    arity,
    prepare(session, args): Operation {
      let reply: Reply | undefined;
      return {
        keys: [],
        access: 0,
        isScript: true,
        apply: async (data) => (reply ??= await run(session, args, data)),
      };
    },
  };
}

async function load({ login, shared }: Session, [source]: Args, data: WorkingSet): Promise<Reply> {
  const script = scriptOf(source);
  const invocation = new Invocation(shared, login.id);
  const reply = await invocation.compile(script, data);
  if (invocation.isValid) login.scripts.add(script.sha, source);
  return reply;
}

function exists({ login }: Session, shas: Args): Reply {
  return shas.map((sha) => Number(login.scripts.get(sha.toLowerCase()) !== undefined));
}

function flush({ login }: Session, args: Args): Reply {
  if (args.length > 1 || !args.every((mode) => /^a?sync$/i.test(mode)))
    return new ReplyError('ERR SCRIPT FLUSH only support SYNC|ASYNC option');
  login.scripts.clear();
  return OK;
}

export const scriptCommands: Commands = {
  eval: evaluate('source', false),
  eval_ro: evaluate('source', true),
  evalsha: evaluate('sha', false),
  evalsha_ro: evaluate('sha', true),
  'script|load': cacheCommand(3, load),
  'script|exists': cacheCommand(-3, exists),
  'script|flush': cacheCommand(-2, flush),
};
