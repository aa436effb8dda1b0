import { hash } from 'node:crypto';
import type { Db } from '@flotilla/client';
import { Executor } from '../execution/executor.ts';
import { isDenial } from '../execution/failures.ts';
import type { ValueBudget } from '../execution/value-budget.ts';
import { limits } from '../limits.ts';
import { ReplyError } from '../resp/reply.ts';
import { ScriptCache } from '../scripts/script-cache.ts';

export type Connect = (token: string | undefined) => Promise<Db>;

/** One connection's use of a client. */
export interface Login {
  /** Identifies the credential. */
  readonly id: string;
  readonly user: string;
  readonly executor: Executor;
  readonly scripts: ScriptCache;
  release(): void;
}

interface Client {
  /** The executor may have only a namespace, which cannot close it. */
  readonly db: Promise<Db>;
  readonly executor: Promise<Executor>;
  readonly scripts: ScriptCache;
  logins: number;
  /** The cluster has accepted its token. Only then does it count towards the limit. */
  isAdmitted: boolean;
}

function close(client: Client): Promise<void> {
  return client.db.then(
    (db) => db.close(),
    () => {},
  );
}

/**
 * Keeps one client per token, so that the stores decide what each connection may do. Unused clients stay open
 * until their place is needed, because each new one costs a session in every shard that it writes.
 */
export class ClientPool {
  readonly #connect: Connect;
  readonly #timeoutMs: number;
  readonly #budget: ValueBudget;
  readonly #prefix: string | undefined;
  readonly #clients = new Map<string, Client>();
  /** Each lane connects one client at a time. A connection has at most one login waiting. */
  readonly #lanes: Promise<unknown>[] = Array.from({ length: limits.connecting }, () => Promise.resolve());
  #isClosed = false;

  constructor(connect: Connect, timeoutMs: number, budget: ValueBudget, prefix?: string) {
    this.#prefix = prefix;
    this.#connect = connect;
    this.#timeoutMs = timeoutMs;
    this.#budget = budget;
  }

  /** Asks the cluster each time, because a token can be revoked. Returns undefined if the cluster refuses it. */
  async logIn(token: string | undefined): Promise<Login | undefined> {
    const id = token === undefined ? '' : hash('sha256', token);
    const client = this.#clients.get(id) ?? this.#open(id, token);
    const isPooled = (): boolean => this.#clients.get(id) === client;
    const release = (): void => {
      if (--client.logins === 0 && !isPooled()) void close(client);
    };
    client.logins++;
    try {
      const executor = await client.executor;
      const { user = 'default' } = await executor.db.whoami();
      if (!client.isAdmitted) this.#makeRoom();
      client.isAdmitted = true;
      return { id, user, executor, scripts: client.scripts, release };
    } catch (error) {
      if (isPooled() && (!client.isAdmitted || isDenial(error))) this.#clients.delete(id);
      release();
      if (isDenial(error)) return undefined;
      throw error;
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all(Array.from(this.#clients.values(), close));
  }

  #open(id: string, token: string | undefined): Client {
    const db = (this.#lanes.shift() as Promise<unknown>).then(() => {
      if (this.#isClosed) throw new ReplyError('TRYAGAIN this gateway is shutting down');
      return this.#connect(token);
    });
    const executor = db.then((whole) => {
      const view = this.#prefix === undefined ? whole : whole.namespace(this.#prefix);
      return new Executor(view, this.#timeoutMs, this.#budget);
    });
    this.#lanes.push(executor.catch(() => {}));
    const client = { db, executor, scripts: new ScriptCache(), logins: 0, isAdmitted: false };
    this.#clients.set(id, client);
    return client;
  }

  #makeRoom(): void {
    const admitted = [...this.#clients].filter(([, { isAdmitted }]) => isAdmitted);
    if (admitted.length < limits.credentials) return;
    const unused = admitted.find(([, { logins }]) => logins === 0);
    if (unused === undefined)
      throw new ReplyError(`TRYAGAIN this gateway already serves ${limits.credentials} different tokens`);
    this.#clients.delete(unused[0]);
    void close(unused[1]);
  }
}
