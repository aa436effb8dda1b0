import { UsageError, Xxh64 } from '@flotilla/base';
import type { Hasher } from '@flotilla/ports';
import {
  createWasmHasher,
  MsgpackColdCodec,
  NodeClock,
  NodeRandom,
  NodeTimers,
  parseAddress,
  TlsIdentity,
  WsNetwork,
} from '@flotilla/transport';
import { ClientCore, type ClientOptions, type ClientPorts } from './core/index.ts';
import { Db } from './db.ts';
import { errorOf, InvalidArgumentError } from './errors.ts';
import { tellEvent } from './telemetry.ts';

/** PEM texts, as they are read from files. */
export interface TlsOptions {
  /** Authorities that the certificates of the stores come from; no other is believed. */
  readonly ca: string | Uint8Array;
  /** The client's own certificate and its key; without them the cluster wants a token. */
  readonly cert?: string | Uint8Array;
  readonly key?: string | Uint8Array;
}

export interface ConnectOptions extends Omit<ClientOptions, 'endpoints'> {
  /** Any stores of the cluster: a list of `host:port`, or `flotilla://host:port,host:port`. */
  readonly endpoints: string | readonly string[];
  /** Encrypts every connection. A function is asked for each new one, so that certificates can be renewed. */
  readonly tls?: TlsOptions | (() => TlsOptions);
  /** What the cluster lets this client in for. A function is asked for each new connection. */
  readonly token?: string | (() => string);
}

const SCHEME = 'flotilla://';
const ADVICE = `give a list of host:port, or ${SCHEME}host:port,host:port`;

/** The endpoints in a list or an address; throws `InvalidArgumentError` that names the one that is wrong. */
export function parseEndpoints(given: string | readonly string[]): string[] {
  const list =
    typeof given === 'string' ? given.slice(given.startsWith(SCHEME) ? SCHEME.length : 0).split(',') : given;
  // Programs without types hand over variables of the environment that are not set.
  if (!Array.isArray(list) || list.some((each) => typeof each !== 'string')) {
    throw new InvalidArgumentError(`endpoints must be text: ${ADVICE}`);
  }
  const endpoints = list.map((each) => each.trim().replace(/\/$/, '')).filter((each) => each !== '');
  if (endpoints.length === 0) throw new InvalidArgumentError(`no endpoints: ${ADVICE}`);
  for (const endpoint of endpoints) {
    try {
      parseAddress(endpoint);
    } catch (cause) {
      if (!(cause instanceof UsageError)) throw cause;
      throw new InvalidArgumentError(`"${endpoint}" is not an endpoint: ${cause.message}`, { cause });
    }
  }
  return endpoints;
}

/** Connects to a cluster. Rejects if no endpoint can be used, with the reason of each. */
export async function connect(target: string | ConnectOptions): Promise<Db> {
  const isOptions = typeof target === 'object' && target !== null && !Array.isArray(target);
  const options: ConnectOptions = isOptions ? target : { endpoints: target as string };
  const { tls, token } = options;
  const network = new WsNetwork({
    ...(tls === undefined ? {} : { identity: identities(tls) }),
    ...(token === undefined ? {} : { token: tokens(token) }),
  });
  const endpoints = parseEndpoints(options.endpoints);
  const ports: ClientPorts = {
    network,
    timers: new NodeTimers(),
    clock: new NodeClock(),
    random: new NodeRandom(),
    hasher: await sharedHasher(),
    coldCodec: new MsgpackColdCodec(),
  };
  return connectOver(ports, { ...options, endpoints });
}

let hasher: Promise<Hasher> | undefined;

/**
 * One for all clients of a process, since an instance of WebAssembly reserves gigabytes of addresses. A program that cannot
 * have one (`--jitless`, `ulimit -v`) gets the same checksums more slowly.
 */
function sharedHasher(): Promise<Hasher> {
  hasher ??= createWasmHasher().catch(() => new Xxh64());
  return hasher;
}

/** What to show and believe at each connection; made anew only when the texts have changed. */
function identities(tls: TlsOptions | (() => TlsOptions)): () => TlsIdentity {
  let seen = '';
  let identity: TlsIdentity | undefined;
  const latest = (): TlsIdentity => {
    const { ca, cert, key } = typeof tls === 'function' ? tls() : tls;
    const material = { ca: pemText(ca) as string, cert: pemText(cert), key: pemText(key) };
    const texts = JSON.stringify(material);
    if (identity === undefined || texts !== seen) identity = new TlsIdentity(material);
    seen = texts;
    return identity;
  };
  try {
    latest();
  } catch (cause) {
    throw new InvalidArgumentError(`tls: ${(cause as Error).message}`, { cause });
  }
  return latest;
}

/** Forgives the end of the line that a token has in its file. */
function tokens(token: string | (() => string)): () => string {
  const latest = (): string => (typeof token === 'function' ? token() : token).trim();
  if (/^[\x21-\x7e]+$/.test(latest())) return latest;
  throw new InvalidArgumentError('token: it must be letters, digits and signs without spaces, and not empty');
}

function pemText(pem: string | Uint8Array | undefined): string | undefined {
  return pem === undefined || typeof pem === 'string' ? pem : Buffer.from(pem).toString('latin1');
}

/** The same over any ports, for clusters inside one process. */
export function connectOver(ports: ClientPorts, options: ClientOptions): Promise<Db> {
  return new Promise((resolve, reject) => {
    const core = new ClientCore({ observe: tellEvent, ...ports }, options);
    core.start((failed) => {
      if (failed === undefined) {
        resolve(new Db(core));
        return;
      }
      core.close();
      reject(errorOf(failed));
    });
  });
}
