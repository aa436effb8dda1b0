import type { Operation } from '../execution/working-set.ts';
import { OK, type Reply, ReplyError, status } from '../resp/reply.ts';
import type { Session } from '../server/session.ts';
import { databaseIndex, excerpt, syntaxError } from './arguments.ts';
import { type Args, type Commands, constantOperation, keyless } from './command.ts';
import { REDIS_VERSION } from './server.ts';

function checkedName(name: string): string {
  if (/^[!-~]{0,1024}$/.test(name)) return name;
  throw new ReplyError('ERR Client names cannot contain spaces, newlines or special characters.');
}

async function auth(session: Session, args: Args): Promise<Reply> {
  if (args.length > 2) throw syntaxError();
  await (args.length === 1 ? session.logIn('default', args[0]) : session.logIn(args[0], args[1]));
  return OK;
}

async function hello(
  session: Session,
  [version = String(session.protocol), ...words]: readonly string[],
): Promise<Reply> {
  if (!/^-?\d+$/.test(version))
    throw new ReplyError('ERR Protocol version is not an integer or out of range');
  if (version !== '2' && version !== '3') throw new ReplyError('NOPROTO unsupported protocol version');
  let credentials: [string, string] | undefined;
  let { name } = session;
  for (let at = 0; at < words.length; at++) {
    const word = words[at] as string;
    if (/^auth$/i.test(word) && at + 2 < words.length)
      credentials = [words[++at] as string, words[++at] as string];
    else if (/^setname$/i.test(word) && at + 1 < words.length) name = checkedName(words[++at] as string);
    else throw new ReplyError(`ERR Syntax error in HELLO option '${excerpt(word)}'`);
  }
  await (credentials === undefined ? session.requireLogin() : session.logIn(...credentials));
  session.name = name;
  session.protocol = version === '3' ? 3 : 2;
  const { protocol: proto, id } = session;
  return {
    type: 'map',
    fields: {
      server: 'redis',
      version: REDIS_VERSION,
      proto,
      id,
      mode: 'standalone',
      role: 'master',
      modules: [],
    },
  };
}

function select(session: Session, [index]: Args): Operation {
  const { transaction } = session;
  (transaction.isOpen ? transaction : session).database = databaseIndex(index);
  return constantOperation(OK);
}

function quit(session: Session): Reply {
  session.isEnding = true;
  return OK;
}

function reset(session: Session): Reply {
  session.reset();
  return status('RESET');
}

function setName(session: Session, [name]: Args): Reply {
  session.name = checkedName(name);
  return OK;
}

function describe({ id, name, database, login, protocol }: Session): Reply {
  return {
    type: 'verbatim',
    text: `id=${id} name=${name} db=${database} user=${login.user} resp=${protocol}\n`,
  };
}

export const connectionCommands: Commands = {
  auth: { arity: -2, beforeAuth: true, run: auth },
  hello: { arity: -1, beforeAuth: true, run: hello },
  quit: { arity: -1, beforeAuth: true, inMulti: 'run', run: quit },
  reset: { arity: 1, beforeAuth: true, inMulti: 'run', run: reset },
  select: { arity: 2, prepare: select },
  'client|id': { arity: 2, run: ({ id }) => id },
  'client|getname': { arity: 2, run: ({ name }) => name || null },
  'client|setname': { arity: 3, run: setName },
  'client|setinfo': keyless(4, () => OK),
  'client|info': { arity: 2, run: describe },
  'acl|whoami': { arity: 2, run: ({ login }) => login.user },
};
