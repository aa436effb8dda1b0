import { databaseIndex, disabledError, excerpt, hasArity } from '../commands/arguments.ts';
import { type Args, type KeyCommand, operationOf } from '../commands/command.ts';
import { dataCommands } from '../commands/data-commands.ts';
import { Glob } from '../commands/glob.ts';
import { parseScanOptions } from '../commands/listing.ts';
import { Access, type Entry, WorkingSet } from '../execution/working-set.ts';
import { limits } from '../limits.ts';
import { OK, type Reply, ReplyError, sizeOf } from '../resp/reply.ts';
import type { ScriptCall } from './messages.ts';
import { currentKeys, type PageRequest, pageName } from './pages.ts';

const commands: ReadonlyMap<string, KeyCommand> = new Map(Object.entries(dataCommands));
const OTHER_ARITIES: ReadonlyMap<string, number> = new Map(Object.entries({ select: 2, keys: 2, scan: -2 }));

/** Runs the commands of one script on the worker's copy of its keys. */
export class ScriptData {
  /**
   * The keys that the script needs and that are not loaded. They count as absent, or as empty if they are cold, for
   * the rest of the run, so that it finds as many of them as possible.
   */
  readonly missing: Set<string> = new Set();
  /** The pages of keys that the script needs and that are not loaded. They count as empty for the rest of the run. */
  readonly missingPages: Map<string, PageRequest> = new Map();
  /** The limit that the script has exceeded. It fails even if it catches the error. */
  excess: string | undefined;
  readonly #data = new WorkingSet();
  readonly #call: ScriptCall;
  readonly #isReadOnly: boolean;
  #database: number;
  #voidCommands = 0;

  constructor(call: ScriptCall, isReadOnly: boolean) {
    const { entries, now, database } = call;
    this.#call = call;
    this.#isReadOnly = isReadOnly;
    this.#database = database;
    this.#data.now = now;
    for (const [key, { value, coldBytes, expiresAt, exactAt }] of entries)
      Object.assign(this.#data.load(key, value, 0, coldBytes), { expiresAt, exactAt });
  }

  get changes(): Map<string, Entry> {
    return new Map([...this.#data.entries].filter(([, { isChanged }]) => isChanged));
  }

  run(words: readonly string[]): Reply {
    // A loop may wait for a value that this run cannot see.
    const isVoid =
      this.missing.size + this.missingPages.size > 0 && ++this.#voidCommands > limits.transactionKeys;
    if (isVoid || this.excess !== undefined) return new ReplyError('ERR the script cannot continue');
    try {
      return this.#run(words);
    } catch (error) {
      if (error instanceof ReplyError) return error;
      throw error;
    }
  }

  #run([given, ...words]: readonly string[]): Reply {
    if (given === undefined)
      throw new ReplyError('ERR Please specify at least one argument for this redis lib call');
    const name = given.toLowerCase();
    const args = words as readonly string[] as Args;
    const command = commands.get(name);
    const arity = command?.arity ?? OTHER_ARITIES.get(name);
    if (arity === undefined)
      throw new ReplyError(
        `ERR unknown command '${excerpt(given)}' in a script: the Flotilla gateway has no data types but strings and no Pub/Sub, and its scripts cannot manage connections or whole databases`,
      );
    if (this.#call.disabled.has(name)) throw disabledError(name);
    if (!hasArity(arity, args.length + 1))
      throw new ReplyError('ERR Wrong number of args calling Redis command from script');
    if (command !== undefined) return this.#apply(command, args);
    if (name === 'keys') return this.#list({ database: this.#database, pattern: args[0], cursor: '0' })[1];
    if (name === 'scan') return this.#scan(args);
    this.#database = databaseIndex(args[0]);
    return OK;
  }

  #scan([cursor, ...words]: Args): Reply {
    if (!/^\d{1,20}$/.test(cursor)) throw new ReplyError('ERR invalid cursor');
    const { pattern, limit, type } = parseScanOptions(words);
    return type === 'string' ? this.#list({ database: this.#database, pattern, cursor, limit }) : ['0', []];
  }

  #list(request: PageRequest): [cursor: string, keys: string[]] {
    const glob = new Glob(request.pattern);
    const page = this.#call.pages.get(pageName(request));
    if (typeof page === 'string') throw new ReplyError(page);
    if (page !== undefined) return [page.cursor, currentKeys(request.database, glob, page, this.#data)];
    this.missingPages.set(pageName(request), request);
    return ['0', []];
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
