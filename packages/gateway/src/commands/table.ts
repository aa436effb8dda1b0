import { quote } from '@flotilla/base';
import { InvalidArgumentError } from '@flotilla/client';
import { Access } from '../execution/working-set.ts';
import type { Request } from '../resp/parser.ts';
import { type Reply, ReplyError, status } from '../resp/reply.ts';
import { arityError, disabledError, excerpt, hasArity } from './arguments.ts';
import type { Args, Command, Commands } from './command.ts';
import { connectionCommands } from './connection.ts';
import { dataCommands } from './data-commands.ts';
import { flushCommands } from './flush.ts';
import { rangeCommands } from './ranges.ts';
import { scriptCommands } from './scripts.ts';
import { serverCommands } from './server.ts';
import { transactionCommands } from './transactions.ts';

const introspectionCommands: Commands = {
  command: { arity: -1, run: () => names.map(describe) },
  'command|count': { arity: 2, run: () => names.length },
  'command|list': { arity: 2, run: () => [...commands.keys()] },
  'command|info': {
    arity: -2,
    run: (_, args) => (args.length > 0 ? args : names).map((name) => describe(name.toLowerCase())),
  },
};

/** Every supported command by its name in lower case. As in Redis, a subcommand is `command|subcommand`. */
export const commands: ReadonlyMap<string, Command> = new Map(
  Object.entries({
    ...dataCommands,
    ...scriptCommands,
    ...rangeCommands,
    ...flushCommands,
    ...transactionCommands,
    ...connectionCommands,
    ...serverCommands,
    ...introspectionCommands,
  }),
);

const parents = new Set([...commands.keys()].flatMap((name) => name.split('|').slice(0, -1)));
const names: readonly string[] = [...new Set([...commands.keys(), ...parents])].filter(
  (name) => !name.includes('|'),
);

/** The first key, the last key and the step between keys. */
const KEY_POSITIONS = { 0: [0, 0, 0], 1: [1, 1, 1], 2: [1, 2, 1], all: [1, -1, 1], pairs: [1, -1, 2] };

function describe(name: string): Reply {
  const command = commands.get(name);
  if (command === undefined && !parents.has(name)) return null;
  const { keys = 0, access = 0 } = command !== undefined && 'keys' in command ? command : {};
  const isReadOnly = typeof access === 'number' && (access & Access.write) === 0;
  const flags = keys === 0 ? [] : [status(isReadOnly ? 'readonly' : 'write')];
  return [name, command?.arity ?? -2, flags, ...KEY_POSITIONS[keys], [], [], [], []];
}

export interface Call {
  readonly command: Command;
  readonly args: Args;
}

/** Returns the given commands with their subcommands. A misspelled name must not leave a command enabled. */
export function commandsNamed(given: readonly string[]): Set<string> {
  const resolve = (text: string): string[] => {
    const name = text.trim().toLowerCase();
    const found = [...commands.keys()].filter((each) => each === name || each.startsWith(`${name}|`));
    if (found.length > 0) return found;
    throw new InvalidArgumentError(
      `cannot disable ${quote(text)}: the gateway has no such command; use names such as flushall or script|flush`,
    );
  };
  return new Set(given.flatMap(resolve));
}

/** Finds the command of a request and checks its arity. */
export function lookUp(request: Request, disabled?: ReadonlySet<string>): Call | ReplyError {
  const first = request[0].toLowerCase();
  const second = parents.has(first) ? request[1]?.toLowerCase() : undefined;
  const name = second === undefined ? first : `${first}|${second}`;
  const command = first.includes('|') ? undefined : commands.get(name);
  if (command === undefined) {
    if (parents.has(name)) return arityError(name);
    const problem =
      second === undefined
        ? `command '${excerpt(request[0])}': the Flotilla gateway has no data types but strings and no Pub/Sub`
        : `subcommand '${excerpt(second)}' of '${first}' in the Flotilla gateway`;
    return new ReplyError(`ERR unknown ${problem}; COMMAND LIST shows what it supports`);
  }
  if (disabled?.has(name)) return disabledError(name);
  if (!hasArity(command.arity, request.length)) return arityError(name);
  const args: readonly string[] = request.slice(second === undefined ? 1 : 2);
  return { command, args: args as Args };
}
