import type { Db } from '@flotilla/client';
import type { ValueBudget } from '../execution/value-budget.ts';
import { type Protocol, ReplyError } from '../resp/reply.ts';
import type { WorkerPool } from '../scripts/worker-pool.ts';
import type { BufferBudget } from './buffer-budget.ts';
import type { ClientPool, Login } from './client-pool.ts';
import type { Cursors } from './cursors.ts';
import { PendingTransaction } from './pending-transaction.ts';
import type { RedisState } from './redis-pool.ts';

/** A flush, with the fields of a store's audit records. */
export interface AuditRecord {
  readonly identity: string;
  readonly from: string;
  readonly action: string;
  readonly result: 'ok' | 'denied' | 'failed';
  readonly details: { readonly database: number | undefined; readonly deleted?: number };
}

/** What the connections of one gateway have in common. */
export interface Shared {
  readonly pool: ClientPool<RedisState>;
  readonly cursors: Cursors;
  readonly budget: BufferBudget;
  readonly values: ValueBudget;
  readonly workers: WorkerPool;
  readonly totals: { connections: number; requests: number; failures: number };
  readonly certificateExpiresAtMs: () => number;
  /** Without a prefix, database 0 has all keys of the cluster. */
  readonly hasPrefix: boolean;
  readonly disabled: ReadonlySet<string>;
  readonly audit: (record: AuditRecord) => void;
  readonly warn: (message: string) => void;
}

const NO_AUTH = 'NOAUTH Authentication required.';

/** The state of a connection that its commands can read and change. */
export class Session {
  readonly shared: Shared;
  readonly id: number;
  readonly address: string;
  /** Aborted when the socket has closed. */
  readonly signal: AbortSignal;
  protocol: Protocol = 2;
  name = '';
  database = 0;
  transaction: PendingTransaction = new PendingTransaction();
  /** No further command starts. */
  isEnding = false;
  #login: Login<RedisState> | undefined;
  #needsToken = false;
  readonly #end: () => void;

  /** `end` closes the connection when its cluster closes, because its watched keys belong to that cluster. */
  constructor(shared: Shared, signal: AbortSignal, address: string, end: () => void) {
    this.#end = end;
    this.address = address;
    this.shared = shared;
    this.signal = signal;
    this.id = ++shared.totals.connections;
  }

  get isLoggedIn(): boolean {
    return this.#login !== undefined;
  }

  get login(): Login<RedisState> {
    if (this.#login === undefined) throw new ReplyError(NO_AUTH);
    return this.#login;
  }

  get db(): Db {
    return this.login.executor.db;
  }

  /** The database in which the next command will run, even if it is only queued. */
  get nextDatabase(): number {
    return this.transaction.database ?? this.database;
  }

  /**
   * Authenticates the connection. The name `default` stands for whichever user has the token. A failure keeps the
   * previous login.
   */
  async logIn(user: string, token: string): Promise<void> {
    // Commands that are pipelined after a failed AUTH must not run anonymously.
    this.#needsToken = true;
    const login = /^[!-~]{1,4096}$/.test(token) ? await this.shared.pool.logIn(token) : undefined;
    if (login === undefined || (user !== 'default' && user !== login.user)) {
      login?.release();
      throw new ReplyError('WRONGPASS invalid username-password pair or user is disabled.');
    }
    this.#replaceLogin(login);
  }

  /** Logs in without a token, if that is necessary and the cluster allows it. */
  async requireLogin(): Promise<void> {
    if (!this.#needsToken && !this.isLoggedIn) this.#replaceLogin(await this.shared.pool.logIn(undefined));
    if (this.isLoggedIn) return;
    this.#needsToken = true;
    throw new ReplyError(NO_AUTH);
  }

  endTransaction(): void {
    this.transaction = new PendingTransaction();
  }

  reset(): void {
    this.#replaceLogin(undefined);
    this.#needsToken = false;
    this.protocol = 2;
    this.name = '';
    this.database = 0;
    this.endTransaction();
  }

  #replaceLogin(login: Login<RedisState> | undefined): void {
    if (login?.signal.aborted === true) {
      login.release();
      throw login.signal.reason;
    }
    this.#login?.signal.removeEventListener('abort', this.#end);
    this.#login?.release();
    this.#login = login;
    login?.signal.addEventListener('abort', this.#end);
  }
}
