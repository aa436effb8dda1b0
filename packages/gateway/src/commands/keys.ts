import { Access, type WorkingSet } from '../execution/working-set.ts';
import { OK, type Reply, ReplyError, status } from '../resp/reply.ts';
import { databaseIndex, syntaxError } from './arguments.ts';
import { type Args, type KeyCommands, UPDATE, UPDATE_WITH_EXPIRY } from './command.ts';
import { deleteInSteps } from './stepwise-delete.ts';

function del(data: WorkingSet, keys: Args): Reply {
  const present = new Set(keys.filter((key) => data.has(key)));
  for (const key of present) data.delete(key);
  return present.size;
}

function exists(data: WorkingSet, keys: Args): Reply {
  return keys.filter((key) => data.has(key)).length;
}

function rename(data: WorkingSet, [source, target]: Args): Reply {
  if (!data.has(source)) throw new ReplyError('ERR no such key');
  if (source === target) return OK;
  data.set(target, data.get(source) as string, data.expiresAt(source), data.exactAt(source));
  data.delete(source);
  return OK;
}

function renamenx(data: WorkingSet, keys: Args): Reply {
  if (keys.every((key) => data.has(key))) return 0;
  rename(data, keys);
  return 1;
}

function copy(data: WorkingSet, [source, target, ...words]: Args): Reply {
  let replaces = false;
  for (let at = 0; at < words.length; at++) {
    const word = words[at]?.toLowerCase();
    if (word === 'replace') replaces = true;
    else if (word === 'db' && at + 1 < words.length) databaseIndex(words[++at] as string);
    else throw syntaxError();
  }
  if (source === target) throw new ReplyError('ERR source and destination objects are the same');
  if (!data.has(source) || (data.has(target) && !replaces)) return 0;
  data.set(target, data.get(source) as string, data.expiresAt(source), data.exactAt(source));
  return 1;
}

/** Returns the database that the `DB` option of `COPY` names. An invalid option is left to `copy`. */
function copyTarget(args: Args): number | undefined {
  const at = args.findLastIndex((word, index) => index > 1 && /^db$/i.test(word));
  const index = at < 0 ? '' : (args[at + 1] ?? '');
  return /^\d\d?$/.test(index) ? Number(index) : undefined;
}

export const keyCommands: KeyCommands = {
  del: { arity: -2, keys: 'all', access: UPDATE, apply: del, inSteps: deleteInSteps },
  unlink: { arity: -2, keys: 'all', access: UPDATE, apply: del, inSteps: deleteInSteps },
  exists: { arity: -2, keys: 'all', access: Access.value, apply: exists },
  touch: { arity: -2, keys: 'all', access: Access.value, apply: exists },
  type: {
    arity: 2,
    keys: 1,
    access: Access.value,
    apply: (data, [key]) => status(data.has(key) ? 'string' : 'none'),
  },
  rename: { arity: 3, keys: 2, access: UPDATE_WITH_EXPIRY, apply: rename },
  renamenx: { arity: 3, keys: 2, access: UPDATE_WITH_EXPIRY, apply: renamenx },
  copy: { arity: -3, keys: 2, access: UPDATE_WITH_EXPIRY, apply: copy, targetDatabase: copyTarget },
};
