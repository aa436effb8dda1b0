import { checkWritable, storedKey } from '../databases.ts';
import {
  Access,
  type InSteps,
  type KeyOperation,
  type Operation,
  type WorkingSet,
} from '../execution/working-set.ts';
import { limits } from '../limits.ts';
import { type Reply, ReplyError } from '../resp/reply.ts';
import type { Session } from '../server/session.ts';

/** The arguments after the name. The arity guarantees those that a command reads by position. */
export type Args = readonly [string, string, string, ...string[]];

interface BaseCommand {
  /** As in Redis: the number of words including the name, or the negated minimum. */
  readonly arity: number;
}

/** A function of the keys that it names, which it receives as stored keys. It can be batched, and queued by MULTI. */
export interface KeyCommand extends BaseCommand {
  /** How many leading arguments are keys; or all of them; or every other one. */
  readonly keys: 0 | 1 | 2 | 'all' | 'pairs';
  readonly access: number | ((args: Args) => number);
  /** May throw a `ReplyError`, but only before it changes `data`. */
  readonly apply: (data: WorkingSet, args: Args) => Reply;
  /** The database of the second key, if the arguments name one. */
  readonly targetDatabase?: (args: Args) => number | undefined;
  /** Only for a command whose arguments are all keys. Not used in MULTI or scripts. */
  readonly inSteps?: InSteps;
}

/** Like a key command, but its operation depends on the connection. A `ReplyError` of `prepare` becomes its reply. */
export interface PreparedCommand extends BaseCommand {
  readonly prepare: (session: Session, args: Args) => Operation;
}

/** Runs alone on its connection: after all earlier commands, and before all later ones. */
interface SessionCommand extends BaseCommand {
  readonly beforeAuth?: true;
  /** Runs at once after MULTI, or is queued as another command. By default it is refused there. */
  readonly inMulti?: 'run' | KeyCommand;
  readonly writes?: true;
  readonly run: (session: Session, args: Args) => Reply | Promise<Reply>;
}

export type Command = KeyCommand | PreparedCommand | SessionCommand;
export type KeyCommands = Readonly<Record<string, KeyCommand>>;
export type Commands = Readonly<Record<string, Command>>;

export const UPDATE: number = Access.value | Access.write;
export const UPDATE_WITH_EXPIRY: number = UPDATE | Access.expiry;

export function keyless(arity: number, reply: (args: Args) => Reply): KeyCommand {
  return { arity, keys: 0, access: 0, apply: (_, args) => reply(args) };
}

/** Stops counting at the limit, because a request can have millions of keys. */
function hasTooManyKeys(keys: readonly string[]): boolean {
  if (keys.length <= limits.transactionKeys) return false;
  const distinct = new Set<string>();
  return keys.some((key) => distinct.add(key).size > limits.transactionKeys);
}

/** Returns a form of the command that runs alone and in steps, if it has one and its keys exceed a transaction. */
export function stepwiseForm(command: Command, args: Args): Command | undefined {
  const inSteps = 'apply' in command ? command.inSteps : undefined;
  if (inSteps === undefined || !hasTooManyKeys(args)) return undefined;
  const run = ({ db, database }: Session): Promise<Reply> => {
    const keys = args.map((key) => storedKey(database, key));
    keys.forEach(checkWritable);
    return inSteps(db, keys);
  };
  return { arity: command.arity, writes: true, run };
}

/** Removes duplicates, and checks the number of keys. */
export function distinctKeys(keys: readonly string[]): readonly string[] {
  if (hasTooManyKeys(keys))
    throw new ReplyError(`ERR a command or transaction can use at most ${limits.transactionKeys} keys`);
  return keys.length > 1 ? [...new Set(keys)] : keys;
}

function isKey({ keys }: KeyCommand, at: number): boolean {
  return keys === 'all' || (keys === 'pairs' ? at % 2 === 0 : at < keys);
}

function replyOf(error: unknown): ReplyError {
  if (error instanceof ReplyError) return error;
  throw error;
}

export function operationOf(command: KeyCommand, given: Args, database: number): KeyOperation {
  const target = command.targetDatabase?.(given) ?? database;
  const keys: string[] = [];
  const args = given.map((word, at) => {
    if (!isKey(command, at)) return word;
    const key = storedKey(at === 1 ? target : database, word);
    keys.push(key);
    return key;
  }) as readonly string[] as Args;
  const access = typeof command.access === 'number' ? command.access : command.access(args);
  if ((access & Access.write) !== 0) keys.forEach(checkWritable);
  return {
    keys: distinctKeys(keys),
    access,
    inSteps: command.inSteps,
    apply(data) {
      try {
        return command.apply(data, args);
      } catch (error) {
        return replyOf(error);
      }
    },
  };
}

export function constantOperation(reply: Reply): Operation {
  return { keys: [], access: 0, apply: () => reply };
}

export function prepare(command: KeyCommand | PreparedCommand, args: Args, session: Session): Operation {
  if ('apply' in command) return operationOf(command, args, session.nextDatabase);
  try {
    return command.prepare(session, args);
  } catch (error) {
    return constantOperation(replyOf(error));
  }
}
