import { Access, NEVER, type WorkingSet } from '../execution/working-set.ts';
import { type Reply, ReplyError } from '../resp/reply.ts';
import { exactTime, excerpt, expiryTime, type TimeUnit } from './arguments.ts';
import { type Args, type KeyCommand, type KeyCommands, UPDATE, UPDATE_WITH_EXPIRY } from './command.ts';

type Condition = 'nx' | 'xx' | 'gt' | 'lt';

function parseConditions(words: readonly string[]): Condition[] {
  const unknown = words.find((word) => !/^(nx|xx|gt|lt)$/i.test(word));
  if (unknown !== undefined) throw new ReplyError(`ERR Unsupported option ${excerpt(unknown)}`);
  const given = new Set(words.map((word) => word.toLowerCase() as Condition));
  if (given.has('nx') && given.size > 1)
    throw new ReplyError('ERR NX and XX, GT or LT options at the same time are not compatible');
  if (given.has('gt') && given.has('lt'))
    throw new ReplyError('ERR GT and LT options at the same time are not compatible');
  return [...given];
}

function expire(name: string, unit: TimeUnit): KeyCommand {
  return {
    arity: -3,
    keys: 1,
    access: (args) => (args.length > 2 ? UPDATE_WITH_EXPIRY : UPDATE),
    apply(data, [key, text, ...words]) {
      const conditions = parseConditions(words);
      const time = expiryTime(name, unit, text, data.now);
      const old = exactTime(unit, data.exactAt(key)) ?? data.expiresAt(key);
      const holds = { nx: old === NEVER, xx: old !== NEVER, gt: time > old, lt: time < old };
      if (!data.has(key) || !conditions.every((condition) => holds[condition])) return 0;
      if (time <= data.now) data.delete(key);
      else data.set(key, data.get(key) as string, time, exactTime(unit, time));
      return 1;
    },
  };
}

function report(unit: TimeUnit): KeyCommand {
  return {
    arity: 2,
    keys: 1,
    access: Access.expiry,
    apply(data, [key]) {
      if (!data.has(key)) return -2;
      const time = data.expiresAt(key);
      if (time === NEVER) return -1;
      const ms = unit.endsWith('at') ? (data.exactAt(key) ?? time) : Math.max(0, time - data.now);
      return Math.round(unit.startsWith('ex') ? ms / 1000 : ms);
    },
  };
}

function persist(data: WorkingSet, [key]: Args): Reply {
  if (data.expiresAt(key) === NEVER) return 0;
  data.set(key, data.get(key) as string, NEVER);
  return 1;
}

export const expiryCommands: KeyCommands = {
  expire: expire('expire', 'ex'),
  pexpire: expire('pexpire', 'px'),
  expireat: expire('expireat', 'exat'),
  pexpireat: expire('pexpireat', 'pxat'),
  ttl: report('ex'),
  pttl: report('px'),
  expiretime: report('exat'),
  pexpiretime: report('pxat'),
  persist: { arity: 2, keys: 1, access: UPDATE_WITH_EXPIRY, apply: persist },
};
