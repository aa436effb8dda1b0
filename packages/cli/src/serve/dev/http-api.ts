import { readFileSync } from 'node:fs';
import type { HttpGateway, HttpGatewayOptions } from '@flotilla/gateway/http';
import { CommandFailure } from '../../framework/failure.ts';
import type { Globals } from '../../framework/globals.ts';
import { type DevPlan, reachableAddress } from './plan.ts';

/** The HTTP API of `flotilla dev`, which the supervising process serves. */

const ANY_PORT = 0;
const DEFAULT_PORTS = { store: 7401, http: 7400 };

export interface DevHttpApi extends AsyncDisposable {
  readonly url: string;
}

export interface HttpPort {
  readonly port: number;
  /** Otherwise any free port replaces a busy one. */
  readonly isRequired: boolean;
}

/** Only the default cluster has a fixed port. One derived from `--port` could be needed by a cluster that starts later. */
export function defaultHttpPort(firstStorePort: number): HttpPort {
  return { port: firstStorePort === DEFAULT_PORTS.store ? DEFAULT_PORTS.http : ANY_PORT, isRequired: false };
}

/** Callers get no credential of the supervisor. Its certificate only identifies the listener. */
function settingsOf(
  { endpoints, credentials }: DevPlan,
  { timeoutMs, access }: Globals,
): Pick<HttpGatewayOptions, 'tls' | 'connect' | 'timeoutMs'> {
  const postQuantum = access.tlsPostQuantum;
  const read = (path: string): string => readFileSync(path, 'utf8');
  const trust = credentials && { tls: { ca: read(credentials.tlsCa), postQuantum } };
  return {
    timeoutMs,
    tls: credentials && { cert: read(credentials.tlsCert), key: read(credentials.tlsKey), postQuantum },
    async connect(token) {
      const { connect } = await import('@flotilla/client');
      return connect({
        endpoints,
        timeoutMs,
        connectTimeoutMs: timeoutMs,
        ...trust,
        ...(token === undefined ? {} : { token }),
      });
    },
  };
}

export async function serveHttpApi(
  plan: DevPlan,
  { port, isRequired }: HttpPort,
  globals: Globals,
  warn: (message: string) => void,
): Promise<DevHttpApi> {
  const http = await import('@flotilla/gateway/http');
  const settings = { ...settingsOf(plan, globals), host: plan.listenHost, warn };
  const start = (at: number): Promise<HttpGateway> => http.HttpGateway.start({ ...settings, port: at });
  const gateway = await start(port).catch((error: NodeJS.ErrnoException) => {
    if (error.syscall === undefined) throw error;
    const problem = `cannot serve the HTTP API on ${plan.listenHost}:${port} (${error.code})`;
    if (isRequired) throw new CommandFailure(`${problem}: choose another --http-port`);
    warn(`warning: ${problem}, so it uses a free port. Choose one with --http-port`);
    return start(ANY_PORT);
  });
  return {
    url: `${settings.tls === undefined ? 'http' : 'https'}://${reachableAddress(plan.listenHost, gateway.port)}`,
    // The stores have stopped, so no request can finish.
    [Symbol.asyncDispose]: () => gateway.close(0),
  };
}
