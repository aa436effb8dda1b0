import { type Db, FlotillaError, OverloadedError, UnavailableError } from '@flotilla/client';
import { isDenial } from '../execution/failures.ts';
import { httpLimits } from '../limits.ts';
import { ClientPool, type Connect, type Login } from '../server/client-pool.ts';
import { BodyParser } from './bodies/body-parser.ts';
import { Capacity, Quota } from './capacity.ts';
import { HttpError, unauthenticated } from './errors.ts';
import type { Exchange } from './exchange.ts';
import { checkHeaders, checkMethod, tokenOf } from './guards.ts';
import { DESCRIPTION_PATH, describeApi } from './openapi.ts';
import type { Call, Route } from './routes/route.ts';
import { routes } from './routes/table.ts';

export interface ApiOptions {
  /** Opens a client with a bearer token, or for the requests that have none. */
  readonly connect: Connect;
  /** The timeout of those clients. */
  readonly timeoutMs: number;
  readonly maxRunningBytes?: number;
}

/** What the requests of one credential share. */
interface HttpState {
  readonly db: Db;
  readonly quota: Quota;
}

function notFound(): HttpError {
  const paths = [...routes.keys(), DESCRIPTION_PATH].join(', ');
  return new HttpError(404, `there is no such path: use one of ${paths}, without a query string`);
}

/** Authenticates, validates and runs requests. */
export class Api {
  readonly #pool: ClientPool<HttpState>;
  readonly #parser = new BodyParser();
  readonly #maxRunningBytes: number;
  #runningBytes = 0;
  #description: object | undefined;

  constructor({ connect, timeoutMs, maxRunningBytes = httpLimits.runningBytes }: ApiOptions) {
    const capacity = new Capacity();
    this.#pool = new ClientPool(connect, (db) => ({ db, quota: new Quota(capacity, timeoutMs) }));
    this.#maxRunningBytes = maxRunningBytes;
  }

  allowsAnonymous(): Promise<boolean> {
    return this.#pool.allowsAnonymous();
  }

  /** Asks the cluster whether it accepts a token. */
  async #accepts(token: string | undefined): Promise<boolean> {
    const login = await this.#pool.logIn(token);
    login?.release();
    return login !== undefined;
  }

  async serve(exchange: Exchange): Promise<void> {
    const { request } = exchange;
    if (request.url === DESCRIPTION_PATH) {
      checkMethod(exchange, 'GET');
      this.#description ??= describeApi();
      return exchange.reply(200, this.#description);
    }
    const route = routes.get(request.url ?? '');
    if (route === undefined) throw notFound();
    exchange.hidesOutcome = route.reportsOutcome === true;
    checkMethod(exchange, 'POST');
    checkHeaders(request);
    const token = tokenOf(request);
    // Comes before the body, so that a caller without a valid token cannot fill the buffers.
    const { db, quota, release } = this.#pool.resume(token) ?? (await this.#logIn(token));
    try {
      // A demoted cluster still has the remaining events of watches.
      if (!route.isStream) db.signal.throwIfAborted();
      const reply = await this.#run(route, await exchange.readBody(), { db, quota, exchange });
      if (route.isStream) exchange.response.end();
      else exchange.reply(200, reply);
    } catch (error) {
      const mayBeRevoked = isDenial(error) && (error as FlotillaError).outcome === 'not-applied';
      throw mayBeRevoked && !(await this.#accepts(token).catch(() => true)) ? unauthenticated() : error;
    } finally {
      release();
    }
  }

  probe(): Promise<void> {
    return this.#pool.probe();
  }

  async close(): Promise<void> {
    await Promise.all([this.#pool.close(), this.#parser.close()]);
  }

  async #logIn(token: string | undefined): Promise<Login<HttpState>> {
    const login = await this.#pool.logIn(token).catch((error) => {
      // Whatever became of the login, the request has not run.
      throw error instanceof FlotillaError && error.outcome === 'unknown'
        ? new UnavailableError(error.message)
        : error;
    });
    if (login === undefined) throw unauthenticated();
    return login;
  }

  /** One credential may use half of the memory, so that its waiting requests cannot exclude the others. */
  async #run(route: Route, body: Buffer, call: Call): Promise<unknown> {
    const { length } = body;
    const { quota } = call;
    if (Math.max(this.#runningBytes + length, 2 * (quota.runningBytes + length)) > this.#maxRunningBytes)
      throw new OverloadedError(
        'the running requests of this gateway are too large to admit another: try again',
      );
    this.#runningBytes += length;
    quota.runningBytes += length;
    try {
      return await route.run(await this.#parser.parse(route, body), call);
    } finally {
      this.#runningBytes -= length;
      quota.runningBytes -= length;
    }
  }
}
