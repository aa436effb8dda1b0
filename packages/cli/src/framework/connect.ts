import type { ConnectOptions, Db } from '@flotilla/client';
import { readTextFile } from '@flotilla/server/texts';
import { rereading } from './current-file.ts';
import { CommandFailure } from './failure.ts';
import type { Access } from './globals.ts';
import { readTokens } from './token-files.ts';

/** Connects with the global options. The client is imported only when a command connects, because it is slow to load. */

export function checkPostQuantum({ tlsCa, tlsPostQuantum }: Access): void {
  if (tlsPostQuantum === 'require' && tlsCa === undefined)
    throw new CommandFailure('--tls-post-quantum require needs TLS: set --tls-ca');
}

function readCredentials(access: Access): Partial<ConnectOptions> {
  checkPostQuantum(access);
  const { tlsCa, tlsCert, tlsKey, tlsPostQuantum: postQuantum, tokenFile } = access;
  const [cert, key, ca] = [tlsCert, tlsKey, tlsCa].map((path) =>
    path === undefined ? undefined : rereading(path, readTextFile),
  );
  const tokens = tokenFile === undefined ? undefined : rereading(tokenFile, readTokens);
  return {
    ...(ca && {
      tls: () => ({ ca: ca(), ...(cert && { cert: cert() }), ...(key && { key: key() }), postQuantum }),
    }),
    ...(tokens && { token: () => tokens()[0] as string }),
  };
}

/** Connects to a cluster. Omit `access` for a loopback cluster without authentication. */
async function open(
  endpoints: readonly string[],
  timeoutMs: number,
  access?: Access,
  region?: string,
  clusterId = '',
  waitForTransfers = false,
): Promise<Db> {
  const { connect } = await import('@flotilla/client');
  const credentials = access === undefined ? {} : readCredentials(access);
  return connect({
    endpoints,
    clusterId,
    region,
    timeoutMs,
    connectTimeoutMs: timeoutMs,
    waitForTransfers,
    ...credentials,
  });
}

/** An object, so that tests can replace its function. */
export const connector: { open: typeof open } = { open };
