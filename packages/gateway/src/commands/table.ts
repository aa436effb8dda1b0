import { Access } from '../execution/working-set.ts';
import type { Request } from '../resp/parser.ts';
import { type Reply, ReplyError, status } from '../resp/reply.ts';
import { arityError, excerpt, hasArity } from './arguments.ts';
import type { Args, Command, Commands } from './command.ts';
import { connectionCommands } from './connection.ts';
import { dataCommands } from './data-commands.ts';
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

/** Finds the command of a request and checks its arity. */
export function lookUp(request: Request): Call | ReplyError {
  const first = request[0].toLowerCase();
  const second = parents.has(first) ? request[1]?.toLowerCase() : undefined;
  const name = second === undefined ? first : `${first}|${second}`;
  const command = first.includes('|') ? undefined : commands.get(name);
  if (command === undefined) {
    if (parents.has(name)) return arityError(name);
    const what =
      second === undefined ? `command '${excerpt(request[0])}'` : `subcommand '${excerpt(second)}'`;
    return new ReplyError(
      `ERR unknown ${what}: the Flotilla gateway has no data types but strings and no Pub/Sub; COMMAND LIST shows what it supports`,
    );
  }
  if (!hasArity(command.arity, request.length)) return arityError(name);
  const args: readonly string[] = request.slice(second === undefined ? 1 : 2);
  return { command, args: args as Args };
}
