import type { IncomingHttpHeaders } from 'node:http';
import { hexDecode } from '@flotilla/base';
import { HttpError } from '../http-error.ts';

/**
 * Holds the parameters of a key browser request. A page of another origin cannot set a header without a preflight,
 * which stores refuse. Unlike a URL, a header also stays out of the logs of proxies.
 */
const QUERY_HEADER = 'flotilla-query';

/**
 * Returns the parameters as bytes. Throws if the request may come from another site, which a browser would send with
 * its user's credentials and network access.
 */
export function keyQueryOf(headers: IncomingHttpHeaders): ReadonlyMap<string, Uint8Array> {
  const query = headers[QUERY_HEADER];
  if (typeof query !== 'string') throw new HttpError(400, `the header ${QUERY_HEADER} is required`);
  const parameters = [...new URLSearchParams(query)].map(([name, hex]) => {
    const bytes = hexDecode(hex);
    if (bytes === undefined) throw new HttpError(400, `the values in ${QUERY_HEADER} must be hexadecimal`);
    return [name, bytes] as const;
  });
  return new Map(parameters);
}
