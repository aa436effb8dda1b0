import { hash } from 'node:crypto';
import { type Db, OverloadedError, UnavailableError } from '@flotilla/client';
import { isDenial } from '../execution/failures.ts';
import { limits } from '../limits.ts';

export type Connect = (token: string | undefined) => Promise<Db>;

/** One connection's or request's use of a client, with the state that all its users share. */
export type Login<State> = State & {
  /** Identifies the credential. */
  readonly id: string;
  readonly user: string;
  release(): void;
};

interface Client<State> {
  readonly db: Promise<Db>;
  logins: number;
  /** Set once the cluster has accepted its token. Only then does it count towards the limit. */
  admitted: { readonly state: State; readonly login: Login<State> } | undefined;
}

/** Stores audit each refused client, so a probe without a credential is not repeated sooner. */
const REFUSED_PROBE_MS = 60_000;

function idOf(token: string | undefined): string {
  return token === undefined ? '' : hash('sha256', token);
}

function close(client: Client<unknown>): Promise<void> {
  return client.db.then(
    (db) => db.close(),
    () => {},
  );
}

/**
 * Keeps one client per token, so that the stores decide what each connection may do. Unused clients stay open
 * until their place is needed, because each new one costs a session in every shard that it writes.
 */
export class ClientPool<State extends object> {
  readonly #connect: Connect;
  readonly #stateOf: (db: Db) => State;
  readonly #clients = new Map<string, Client<State>>();
  /** Each lane connects one client at a time. */
  readonly #lanes: Promise<unknown>[] = Array.from({ length: limits.connecting }, () => Promise.resolve());
  #pending = 0;
  #isClosed = false;
  #refusedAtMs = Number.NEGATIVE_INFINITY;

  constructor(connect: Connect, stateOf: (db: Db) => State) {
    this.#connect = connect;
    this.#stateOf = stateOf;
  }

  /** Repeats an earlier login without asking the cluster. If the token has been revoked since, the stores deny its calls. */
  resume(token: string | undefined): Login<State> | undefined {
    const client = this.#clients.get(idOf(token));
    if (client?.admitted === undefined) return undefined;
    client.logins++;
    return client.admitted.login;
  }

  /** Asks the cluster each time, because a token can be revoked. Returns undefined if the cluster refuses it. */
  async logIn(token: string | undefined): Promise<Login<State> | undefined> {
    const id = idOf(token);
    return await this.#check(id, this.#clients.get(id) ?? this.#open(id, token));
  }

  /** Rejects unless a store answers; a denial is an answer. It prefers a client in use, which notices a replaced cluster too. */
  async probe(): Promise<void> {
    const [id, client] = [...this.#clients].find(([, { admitted }]) => admitted !== undefined) ?? [''];
    if (client === undefined && performance.now() - this.#refusedAtMs < REFUSED_PROBE_MS) return;
    const login = await this.#check(id, client ?? this.#clients.get(id) ?? this.#open(id, undefined));
    login?.release();
    if (login === undefined && client === undefined) this.#refusedAtMs = performance.now();
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all(Array.from(this.#clients.values(), close));
  }

  async #check(id: string, client: Client<State>): Promise<Login<State> | undefined> {
    const isPooled = (): boolean => this.#clients.get(id) === client;
    const release = (): void => {
      if (--client.logins === 0 && !isPooled()) void close(client);
    };
    client.logins++;
    try {
      const db = await client.db;
      const { user = 'default' } = await db.whoami();
      if (client.admitted === undefined) this.#makeRoom();
      const state = client.admitted?.state ?? this.#stateOf(db);
      client.admitted = { state, login: { ...state, id, user, release } };
      return client.admitted.login;
    } catch (error) {
      if (isPooled() && (client.admitted === undefined || isDenial(error))) this.#clients.delete(id);
      release();
      if (isDenial(error)) return undefined;
      throw error;
    }
  }

  #open(id: string, token: string | undefined): Client<State> {
    if (this.#pending >= limits.pendingLogins)
      throw new OverloadedError(
        `this gateway is already checking ${limits.pendingLogins} new tokens: try again`,
      );
    this.#pending++;
    const db = (this.#lanes.shift() as Promise<unknown>).then(() => {
      if (this.#isClosed) throw new UnavailableError('this gateway is shutting down');
      return this.#connect(token);
    });
    this.#lanes.push(db.catch(() => {}).then(() => this.#pending--));
    const client = { db, logins: 0, admitted: undefined };
    this.#clients.set(id, client);
    return client;
  }

  #makeRoom(): void {
    const admitted = [...this.#clients].filter(([, client]) => client.admitted !== undefined);
    if (admitted.length < limits.credentials) return;
    const unused = admitted.find(([, { logins }]) => logins === 0);
    if (unused === undefined)
      throw new OverloadedError(`this gateway already serves ${limits.credentials} different tokens`);
    this.#clients.delete(unused[0]);
    void close(unused[1]);
  }
}
