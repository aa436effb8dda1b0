import { isUtf8 } from 'node:buffer';
import { InvalidArgumentError } from '@flotilla/client';
import { parseRequest } from '../../requests/parse.ts';
import type { Route } from '../routes/route.ts';

export interface ParseJob {
  readonly path: string;
  readonly body: Uint8Array;
}

/** An error loses its class between threads, so an invalid request is reported by its message. */
export type ParseResult = { readonly request: unknown } | { readonly problem: string };

export function parseBody(route: Route, body: Buffer): unknown {
  if (isUtf8(body)) return parseRequest(route.request, body.toString().replace(/^\ufeff/, ''));
  throw new InvalidArgumentError(
    'the body is not UTF-8: convert it, and use keyHex and valueHex for binary data',
  );
}
