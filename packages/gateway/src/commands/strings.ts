import { toBinary, toBytes } from '../binary.ts';
import { Access, NEVER, type WorkingSet } from '../execution/working-set.ts';
import { limits } from '../limits.ts';
import { OK, type Reply, ReplyError } from '../resp/reply.ts';
import { arityError, exactTime, int64, positiveExpiryTime, syntaxError, type TimeUnit } from './arguments.ts';
import { type Args, type KeyCommand, type KeyCommands, UPDATE, UPDATE_WITH_EXPIRY } from './command.ts';

interface SetOptions {
  condition?: 'nx' | 'xx';
  get?: true;
  expiry?: TimeUnit | 'keepttl' | 'persist';
  time?: string;
}

function checkLength(length: number): void {
  if (length > limits.valueBytes)
    throw new ReplyError(`ERR string exceeds maximum allowed size (${limits.valueBytes} bytes)`);
}

/**
 * Returns the chosen one of several exclusive options. An option may be repeated, but not combined with one of its
 * alternatives.
 */
function choose<T>(earlier: T | undefined, option: T): T {
  if (earlier !== undefined && earlier !== option) throw syntaxError();
  return option;
}

function parseOptions(name: 'set' | 'getex', words: readonly string[]): SetOptions {
  const options: SetOptions = {};
  for (let at = 0; at < words.length; at++) {
    const word = words[at]?.toLowerCase();
    if (word === 'ex' || word === 'px' || word === 'exat' || word === 'pxat') {
      const time = words[++at];
      if (time === undefined) throw syntaxError();
      options.expiry = choose(options.expiry, word);
      options.time = time;
    } else if ((name === 'set' && word === 'keepttl') || (name === 'getex' && word === 'persist')) {
      options.expiry = choose(options.expiry, word);
    } else if (name === 'set' && (word === 'nx' || word === 'xx')) {
      options.condition = choose(options.condition, word);
    } else if (name === 'set' && word === 'get') {
      options.get = true;
    } else {
      throw syntaxError();
    }
  }
  return options;
}

function expiryOf(name: string, { expiry, time = '' }: SetOptions, now: number): number | undefined {
  if (expiry === undefined || expiry === 'persist') return NEVER;
  return expiry === 'keepttl' ? undefined : positiveExpiryTime(name, expiry, time, now);
}

function set(name: string, data: WorkingSet, key: string, value: string, options: SetOptions): Reply {
  const expiresAt = expiryOf(name, options, data.now);
  checkLength(value.length);
  const previous = options.get ? (data.get(key) ?? null) : null;
  const isAllowed = options.condition !== (data.has(key) ? 'nx' : 'xx');
  if (isAllowed) data.set(key, value, expiresAt, exactTime(options.expiry, expiresAt));
  if (options.get) return previous;
  return isAllowed ? OK : null;
}

function setWithExpiry(name: string, expiry: TimeUnit): KeyCommand {
  return {
    arity: 4,
    keys: 1,
    access: Access.write,
    apply: (data, [key, time, value]) => set(name, data, key, value, { expiry, time }),
  };
}

function getex(data: WorkingSet, [key, ...words]: Args): Reply {
  const options = parseOptions('getex', words);
  const value = data.get(key);
  if (value === undefined) return null;
  const changes = options.expiry === 'persist' ? data.expiresAt(key) !== NEVER : options.expiry !== undefined;
  const expiresAt = expiryOf('getex', options, data.now);
  if (changes) data.set(key, value, expiresAt, exactTime(options.expiry, expiresAt));
  return value;
}

function getdel(data: WorkingSet, [key]: Args): Reply {
  const value = data.get(key) ?? null;
  if (value !== null) data.delete(key);
  return value;
}

function pairsOf(name: string, args: Args): Map<string, string> {
  if (args.length % 2 !== 0) throw arityError(name);
  const pairs = new Map<string, string>();
  for (let at = 0; at < args.length; at += 2) pairs.set(args[at] as string, args[at + 1] as string);
  for (const value of pairs.values()) checkLength(value.length);
  return pairs;
}

function mset(data: WorkingSet, args: Args): Reply {
  for (const [key, value] of pairsOf('mset', args)) data.set(key, value, NEVER);
  return OK;
}

function msetnx(data: WorkingSet, args: Args): Reply {
  const pairs = pairsOf('msetnx', args);
  if ([...pairs.keys()].some((key) => data.has(key))) return 0;
  for (const [key, value] of pairs) data.set(key, value, NEVER);
  return 1;
}

function append(data: WorkingSet, [key, suffix]: Args): Reply {
  const value = (data.get(key) ?? '') + suffix;
  checkLength(value.length);
  data.set(key, value);
  return value.length;
}

function getrange(data: WorkingSet, [key, from, to]: Args): Reply {
  const start = int64(from);
  const end = int64(to);
  if (start < 0n && start > end) return '';
  const value = data.get(key) ?? '';
  const position = (index: bigint): number => Math.max(0, Number(index) + (index < 0n ? value.length : 0));
  // Copied, because a slice would keep the whole value in memory without being counted.
  return toBinary(toBytes(value.slice(position(start), position(end) + 1)));
}

function setrange(data: WorkingSet, [key, from, part]: Args): Reply {
  const offset = Number(int64(from));
  if (offset < 0) throw new ReplyError('ERR offset is out of range');
  if (part === '') return data.length(key);
  checkLength(offset + part.length);
  const old = data.get(key) ?? '';
  const value = old.slice(0, offset).padEnd(offset, '\0') + part + old.slice(offset + part.length);
  data.set(key, value);
  return value.length;
}

export const stringCommands: KeyCommands = {
  get: { arity: 2, keys: 1, access: Access.value, apply: (data, [key]) => data.get(key) ?? null },
  set: {
    arity: -3,
    keys: 1,
    access: (args) =>
      args.some((word, at) => at > 1 && /^(nx|xx|get|keepttl)$/i.test(word)) ? UPDATE : Access.write,
    apply: (data, args) => set('set', data, args[0], args[1], parseOptions('set', args.slice(2))),
  },
  setnx: { arity: 3, keys: 1, access: UPDATE, apply: msetnx },
  setex: setWithExpiry('setex', 'ex'),
  psetex: setWithExpiry('psetex', 'px'),
  getset: {
    arity: 3,
    keys: 1,
    access: UPDATE,
    apply: (data, [key, value]) => set('getset', data, key, value, { get: true }),
  },
  getex: { arity: -2, keys: 1, access: UPDATE_WITH_EXPIRY, apply: getex },
  getdel: { arity: 2, keys: 1, access: UPDATE, apply: getdel },
  mget: {
    arity: -2,
    keys: 'all',
    access: Access.value,
    apply: (data, keys) => keys.map((key) => data.get(key) ?? null),
  },
  mset: { arity: -3, keys: 'pairs', access: Access.write, apply: mset },
  msetnx: { arity: -3, keys: 'pairs', access: UPDATE, apply: msetnx },
  append: { arity: 3, keys: 1, access: UPDATE, apply: append },
  strlen: { arity: 2, keys: 1, access: Access.value, apply: (data, [key]) => data.length(key) },
  getrange: { arity: 4, keys: 1, access: Access.value, apply: getrange },
  substr: { arity: 4, keys: 1, access: Access.value, apply: getrange },
  setrange: { arity: 4, keys: 1, access: UPDATE, apply: setrange },
};
