import type { Db } from '@flotilla/client';
import type * as z from 'zod';
import type { Quota } from '../capacity.ts';
import type { Exchange } from '../exchange.ts';

export interface Call {
  /** Has the caller's credential, so the stores enforce its roles. */
  readonly db: Db;
  readonly quota: Quota;
  readonly exchange: Exchange;
}

/** `POST /v1/NAME`. */
export interface Route<Request = unknown, Reply = unknown> {
  readonly name: string;
  readonly summary: string;
  readonly request: z.ZodType<Request>;
  readonly example: object;
  readonly reply: z.ZodType<Reply>;
  /** `run` writes lines to the exchange, and `reply` describes one of them. */
  readonly isStream?: true;
  /** Its reply has an `outcome`. Its errors always state `unknown`, so that none can be taken for that answer. */
  readonly reportsOutcome?: true;
  run(request: Request, call: Call): Promise<NoInfer<Reply>>;
}

/** Checks the types of `run` against the schemas. */
export function route<Request, Reply>(definition: Route<Request, Reply>): Route {
  return definition;
}
