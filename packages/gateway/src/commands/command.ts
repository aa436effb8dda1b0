import { Access, type Operation, type WorkingSet } from '../execution/working-set.ts';
import { limits } from '../limits.ts';
import { type Reply, ReplyError } from '../resp/reply.ts';
import type { Session } from '../server/session.ts';

/** The arguments after the name. The arity guarantees those that a command reads by position. */
export type Args = readonly [string, string, string, ...string[]];

interface BaseCommand {
  /** As in Redis: the number of words including the name, or the negated minimum. */
  readonly arity: number;
}

/** A function of the keys that it names. It can be batched, and queued by MULTI. */
export interface KeyCommand extends BaseCommand {
  /** How many leading arguments are keys; or all of them; or every other one. */
  readonly keys: 0 | 1 | 2 | 'all' | 'pairs';
  readonly access: number | ((args: Args) => number);
  /** May throw a `ReplyError`, but only before it changes `data`. */
  readonly apply: (data: WorkingSet, args: Args) => Reply;
}

/** Runs alone on its connection: after all earlier commands, and before all later ones. */
interface SessionCommand extends BaseCommand {
  readonly beforeAuth?: true;
  /** Runs at once after MULTI, or is queued as another command. By default it is refused there. */
  readonly inMulti?: 'run' | KeyCommand;
  readonly writes?: true;
  readonly run: (session: Session, args: Args) => Reply | Promise<Reply>;
}

export type Command = KeyCommand | SessionCommand;
export type Commands = Readonly<Record<string, Command>>;

export const UPDATE: number = Access.value | Access.write;
export const UPDATE_WITH_EXPIRY: number = UPDATE | Access.expiry;

export function keyless(arity: number, reply: (args: Args) => Reply): KeyCommand {
  return { arity, keys: 0, access: 0, apply: (_, args) => reply(args) };
}

/** Validates keys and removes duplicates. */
export function distinctKeys(keys: readonly string[]): readonly string[] {
  for (const { length } of keys) {
    if (length === 0 || length > limits.keyBytes)
      throw new ReplyError(`ERR a key must have 1 to ${limits.keyBytes} bytes, not ${length}`);
  }
  const distinct = keys.length > 1 ? [...new Set(keys)] : keys;
  if (distinct.length > limits.transactionKeys)
    throw new ReplyError(`ERR a command or transaction can use at most ${limits.transactionKeys} keys`);
  return distinct;
}

function keysOf({ keys }: KeyCommand, args: Args): readonly string[] {
  if (keys === 'all') return args;
  return keys === 'pairs' ? args.filter((_, at) => at % 2 === 0) : args.slice(0, keys);
}

export function operationOf(command: KeyCommand, args: Args): Operation {
  return {
    keys: distinctKeys(keysOf(command, args)),
    access: typeof command.access === 'number' ? command.access : command.access(args),
    apply(data) {
      try {
        return command.apply(data, args);
      } catch (error) {
        if (error instanceof ReplyError) return error;
        throw error;
      }
    },
  };
}
