import { databaseIndex, excerpt, hasArity } from '../commands/arguments.ts';
import { type Args, type KeyCommand, operationOf } from '../commands/command.ts';
import { dataCommands } from '../commands/data-commands.ts';
import { Access, type Entry, WorkingSet } from '../execution/working-set.ts';
import { limits } from '../limits.ts';
import { OK, type Reply, ReplyError, sizeOf } from '../resp/reply.ts';
import type { ScriptCall } from './messages.ts';

const commands: ReadonlyMap<string, KeyCommand> = new Map(Object.entries(dataCommands));

/** Runs the commands of one script on the worker's copy of its keys. */
export class ScriptData {
  /** They count as absent, or as empty if they are cold, for the rest of the run, so that it finds as many of them as possible. */
  readonly missing: Set<string> = new Set();
  /** The limit that the script has exceeded. It fails even if it catches the error. */
  excess: string | undefined;
  readonly #data = new WorkingSet();
  readonly #isReadOnly: boolean;
  #database: number;
  #voidCommands = 0;

  constructor({ entries, now, database }: ScriptCall, isReadOnly: boolean) {
    this.#isReadOnly = isReadOnly;
    this.#database = database;
    this.#data.now = now;
    for (const [key, { value, coldBytes, expiresAt }] of entries)
      this.#data.load(key, value, 0, coldBytes).expiresAt = expiresAt;
  }

  get changes(): Map<string, Entry> {
    return new Map([...this.#data.entries].filter(([, { isChanged }]) => isChanged));
  }

  run(words: readonly string[]): Reply {
    // A loop may wait for a value that this run cannot see.
    const isVoid = this.missing.size > 0 && ++this.#voidCommands > limits.transactionKeys;
    if (isVoid || this.excess !== undefined) return new ReplyError('ERR the script cannot continue');
    try {
      return this.#run(words);
    } catch (error) {
      if (error instanceof ReplyError) return error;
      throw error;
    }
  }

  #run([name, ...args]: readonly string[]): Reply {
    if (name === undefined)
      throw new ReplyError('ERR Please specify at least one argument for this redis lib call');
    const command = commands.get(name.toLowerCase());
    if (command === undefined && name.toLowerCase() !== 'select')
      throw new ReplyError(
        `ERR unknown command '${excerpt(name)}' in a script: the Flotilla gateway has no data types but strings and no Pub/Sub, and its scripts cannot list keys or manage connections`,
      );
    if (!hasArity(command?.arity ?? 2, args.length + 1))
      throw new ReplyError('ERR Wrong number of args calling Redis command from script');
    if (command !== undefined) return this.#apply(command, args as readonly string[] as Args);
    this.#database = databaseIndex(args[0] as string);
    return OK;
  }

  #apply(command: KeyCommand, args: Args): Reply {
    const data = this.#data;
    const { keys, access, apply } = operationOf(command, args, this.#database);
    if (this.#isReadOnly && (access & Access.write) !== 0)
      throw new ReplyError('ERR Write commands are not allowed from read-only scripts.');
    for (const key of keys) {
      if (data.entries.has(key)) continue;
      this.missing.add(key);
      data.load(key, undefined, 0);
    }
    const reply = apply(data);
    for (const key of data.wanted) this.missing.add(key);
    data.wanted.clear();
    if (data.entries.size > limits.transactionKeys)
      this.excess = `uses more than ${limits.transactionKeys} keys`;
    else if (data.bytes > limits.resultBytes)
      this.excess = `holds more than ${limits.resultBytes} bytes of values`;
    else if (sizeOf(reply) > limits.scriptResultBytes)
      this.excess = `reads more than ${limits.scriptResultBytes} bytes with one command`;
    return this.excess === undefined ? reply : new ReplyError(`ERR the script ${this.excess}`);
  }
}
