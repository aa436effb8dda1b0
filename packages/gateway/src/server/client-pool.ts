import { hash } from 'node:crypto';
import { setMaxListeners } from 'node:events';
import { type Db, FlotillaError, OverloadedError, UnavailableError } from '@flotilla/client';
import { closureOf, isDenial } from '../execution/failures.ts';
import { limits } from '../limits.ts';

export type Connect = (token: string | undefined) => Promise<Db>;

/** One connection's or request's use of a client, with the state that all its users share. */
export type Login<State> = State & {
  /** Identifies the credential. */
  readonly id: string;
  readonly user: string;
  /** Aborts when the client's cluster is no longer the primary. A new login looks for the open cluster. */
  readonly signal: AbortSignal;
  release(): void;
};

interface Client<State> {
  readonly db: Promise<Db>;
  logins: number;
  /** Set once the cluster has accepted its token. Only then does it count towards the limit. */
  admitted: { readonly clusterId: string; readonly state: State; readonly login: Login<State> } | undefined;
}

/** Stores audit each refused client, so a probe without a credential is not repeated sooner. */
const REFUSED_PROBE_MS = 60_000;
/** The same for a refusal by a closed cluster, whose promotion the callers are waiting for. */
const CLOSED_PROBE_MS = 5_000;

/** The result of the last probe without a credential, if a cluster refused it. */
interface RefusedProbe {
  repeatAtMs: number;
  /** Set if that cluster was closed. */
  readonly error?: unknown;
}

/** Whether only closed clusters have refused a credential. The primary may accept it. */
function isRefusedWhileClosed(error: unknown): error is FlotillaError {
  return error instanceof FlotillaError && error.details.role !== undefined;
}

/** Neither a closed cluster nor a second primary is a fault of the request, and the gateway outlasts both. */
function asOutage(error: unknown): unknown {
  if (!(error instanceof FlotillaError)) return error;
  const reason = error.details.role ?? error.details.reason;
  if (reason !== 'several-primaries' && error.details.role === undefined) return error;
  return new UnavailableError(error.message, { details: { ...error.details, reason } });
}

function idOf(token: string | undefined): string {
  return token === undefined ? '' : hash('sha256', token);
}

/** Releases the login of a probe, and throws if its cluster is closed. */
function checkOpen(login: Login<unknown> | undefined): void {
  const closure: unknown = login?.signal.reason;
  login?.release();
  if (closure !== undefined) throw closure;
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
  #refusedProbe: RefusedProbe | undefined;
  /** Whether the last probe through a client in use had no answer. */
  #isSilent = false;
  #silentProbe: Promise<void> | undefined;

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

  /** Whether callers need no token. Rejects if no cluster responds, but not if all are closed. */
  async allowsAnonymous(): Promise<boolean> {
    try {
      const login = await this.logIn(undefined);
      login?.release();
      return login !== undefined;
    } catch (error) {
      if (closureOf(error) === undefined) throw error;
      return !isRefusedWhileClosed(error);
    }
  }

  /**
   * Rejects unless a store of an open cluster answers; a denial is an answer. It prefers a client in use, which notices a
   * replaced cluster too. That fails if the successor refuses its token, so a silent client does not decide.
   */
  async probe(): Promise<void> {
    const used = [...this.#clients].find(([, { admitted }]) => admitted !== undefined);
    if (used !== undefined) {
      if (!this.#isSilent) return this.#probeThrough(...used);
      this.#silentProbe ??= this.#probeThrough(...used)
        .catch(() => {})
        .finally(() => {
          this.#silentProbe = undefined;
        });
    }
    const refused = this.#refusedProbe;
    if (refused === undefined) return this.#probeAnonymously();
    if (performance.now() >= refused.repeatAtMs) {
      refused.repeatAtMs = Number.POSITIVE_INFINITY;
      // A silent site delays a refusal beyond the time limit of a probe, so the last result applies meanwhile.
      this.#probeAnonymously().catch(() => {});
    }
    if (refused.error !== undefined) throw refused.error;
  }

  async #probeThrough(id: string, client: Client<State>): Promise<void> {
    const login = await this.#check(id, client).catch((error: unknown) => {
      if (!this.#isSilent) this.#refusedProbe = undefined;
      this.#isSilent = !(error instanceof OverloadedError);
      throw error;
    });
    this.#isSilent = false;
    checkOpen(login);
  }

  async #probeAnonymously(): Promise<void> {
    let refused: RefusedProbe | undefined;
    try {
      const login = await this.logIn(undefined);
      if (login === undefined) refused = { repeatAtMs: performance.now() + REFUSED_PROBE_MS };
      checkOpen(login);
    } catch (error) {
      if (isRefusedWhileClosed(error)) refused = { repeatAtMs: performance.now() + CLOSED_PROBE_MS, error };
      throw error;
    } finally {
      this.#refusedProbe = refused;
    }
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
      const { signal, clusterId } = db;
      if (client.admitted === undefined) {
        this.#makeRoom();
        // Each Redis connection listens too.
        setMaxListeners(0, signal);
        signal.addEventListener('abort', () => this.#retire(id, client, clusterId));
      }
      if (signal.aborted) this.#retire(id, client, clusterId);
      const state = client.admitted?.state ?? this.#stateOf(db);
      client.admitted = { clusterId, state, login: { ...state, id, user, signal, release } };
      return client.admitted.login;
    } catch (error) {
      if (isPooled() && (client.admitted === undefined || isDenial(error))) this.#clients.delete(id);
      release();
      if (isDenial(error)) return undefined;
      throw error;
    }
  }

  /**
   * Removes the client of a closed cluster, and the others of that cluster: one whose token the successor refuses cannot notice
   * the closure. They stay connected until their requests have ended.
   */
  #retire(id: string, client: Client<State>, clusterId: string): void {
    if (this.#clients.get(id) !== client) return;
    this.#refusedProbe = undefined;
    for (const [eachId, each] of this.#clients) {
      if (each !== client && each.admitted?.clusterId !== clusterId) continue;
      this.#clients.delete(eachId);
      if (each.logins === 0) void close(each);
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
      return this.#connect(token).catch((error) => Promise.reject(asOutage(error)));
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
