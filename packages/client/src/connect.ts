import { hostname } from 'node:os';
import { assert, decodeTextFile, InvariantError, quote, UsageError } from '@flotilla/base';
import { firstToken } from '@flotilla/base/internal/secret-text';
import {
  MsgpackControlCodec,
  NodeClock,
  NodeRandom,
  NodeTimers,
  parseAddress,
  TlsIdentity,
  WsNetwork,
} from '@flotilla/transport';
import { type ClientOptions, type ClientPorts, settingsOf } from './core/index.ts';
import { Credentials } from './credentials.ts';
import { Db } from './db.ts';
import { coresOfClients, warnOfForeignEndpoint } from './endpoints.ts';
import { errorOf, InvalidArgumentError } from './errors.ts';
import { adviceByName, checkOptions, type OptionRules, typeName } from './options/check.ts';
import { timeoutOf } from './promise-operations.ts';
import { sharedHasher } from './shared-hasher.ts';
import { awaitCluster, findCluster } from './sites/find-cluster.ts';
import { publishEvent } from './telemetry.ts';

/** The contents, not the paths, of PEM files. */
export interface TlsOptions {
  /** The CAs that sign store certificates. No other CA is trusted. */
  readonly ca: string | Uint8Array;
  /** The client certificate. Without it and its key, the cluster requires a token. */
  readonly cert?: string | Uint8Array;
  /** The private key of `cert`. */
  readonly key?: string | Uint8Array;
  /** `require` refuses any key exchange but X25519MLKEM768, which Deno and Bun lack. Default: `prefer`. */
  readonly postQuantum?: 'prefer' | 'require' | undefined;
}

const tlsRules: OptionRules<TlsOptions> = {
  options: { ca: 'value', cert: 'value', key: 'value', postQuantum: 'value' },
  suggest: (given) =>
    given === false
      ? 'omit tls to connect without it'
      : "the client trusts only the cluster's CA, so use { ca: readFileSync('ca.crt') } with a token, or use { ca, cert, key }",
};

/** The options of {@link connect}. Only `endpoints` is required. */
export interface ConnectOptions extends Omit<ClientOptions, 'endpoints'> {
  /**
   * One or more stores of the cluster: a list of `host:port`, or `flotilla://host:port,host:port`. The client
   * discovers the others.
   */
  readonly endpoints: string | readonly string[];
  /**
   * The timeout in ms of `connect` itself, and of each call without its own. `connectTimeoutMs` and `timeoutMs` override
   * it for one of the two.
   */
  readonly timeout?: number;
  /**
   * Keeps trying until a cluster is open and serves a read, or until the timeout of `connect`. Credentials that an open cluster
   * refuses still fail at once, and so does a wrong cluster ID if all endpoints respond. By default, `connect` fails as soon as every
   * endpoint has failed.
   */
  readonly wait?: boolean | undefined;
  /** Enables TLS. A function is called for each new connection and after a denial, which allows rotation. */
  readonly tls?: TlsOptions | (() => TlsOptions);
  /**
   * The authentication token, or the text of a token file, whose first token is used. A function is called for each new
   * connection and after a denial, which allows rotation.
   */
  readonly token?: string | (() => string);
}

const connectRules: OptionRules<ConnectOptions> = {
  options: {
    endpoints: 'value',
    tls: 'value',
    token: 'value',
    clusterId: 'value',
    region: 'value',
    timeout: 'value',
    timeoutMs: 'value',
    connectTimeoutMs: 'value',
    waitForTransfers: 'boolean',
    wait: 'boolean',
    batchBytesMax: 'value',
    batchCommandsMax: 'value',
    batchesInFlightMax: 'value',
    inFlightMax: 'value',
    operationsMax: 'value',
    operationBytesMax: 'value',
  },
  advice: adviceByName({
    'call db.namespace(prefix)': 'prefix keyPrefix namespace',
    'use "tls"': 'ssl',
    'set it inside the tls option': 'postQuantum tlsPostQuantum',
  }),
};

const SCHEME = 'flotilla://';
const ADVICE = `give a list of host:port, or ${SCHEME}host:port,host:port`;

/** Parses an endpoint list or URL. Throws an `InvalidArgumentError` that names the invalid endpoint. */
export function parseEndpoints(given: string | readonly string[]): string[] {
  const list =
    typeof given === 'string' ? given.slice(given.startsWith(SCHEME) ? SCHEME.length : 0).split(',') : given;
  // JavaScript callers may pass an unset environment variable.
  if (!Array.isArray(list) || list.some((each) => typeof each !== 'string')) {
    throw new InvalidArgumentError(`endpoints must be strings: ${ADVICE}`);
  }
  const endpoints = list.map((each) => each.trim().replace(/\/$/, '')).filter((each) => each !== '');
  if (endpoints.length === 0) throw new InvalidArgumentError(`no endpoints: ${ADVICE}`);
  for (const endpoint of endpoints) {
    try {
      parseAddress(endpoint);
    } catch (cause) {
      if (!(cause instanceof UsageError)) throw cause;
      const scheme = /^\w+:\/\//.exec(endpoint)?.[0];
      const advice = `write the host:port of a store${scheme === undefined ? '' : ` without ${scheme}`}, for example 127.0.0.1:7401`;
      throw new InvalidArgumentError(`${quote(endpoint)} is not an endpoint: ${advice}`, { cause });
    }
  }
  return endpoints;
}

/**
 * Connects to a cluster. Call it once and share the result. A string is short for `{ endpoints }`. Resolves when one
 * store has accepted the connection. If none does, the error lists the reason for each endpoint.
 *
 * @example
 * ```ts
 * import { connect } from 'flotilla/client';
 *
 * const db = await connect('127.0.0.1:7401');
 * try {
 *   await db.put('greeting', 'hello');
 * } finally {
 *   await db.close();
 * }
 * ```
 */
export function connect(target: string | ConnectOptions): Promise<Db>;
export async function connect(target: string | ConnectOptions, second?: unknown): Promise<Db> {
  checkRuntime();
  if (second !== undefined)
    throw new InvalidArgumentError('connect takes one argument: use connect({ endpoints, ...options })');
  const isOptions = typeof target === 'object' && target !== null && !Array.isArray(target);
  const options: ConnectOptions = isOptions ? target : { endpoints: target as string };
  checkOptions('connect', options, connectRules);
  const { tls, token } = options;
  const timeout = timeoutOf(options);
  const timeouts =
    timeout === undefined
      ? {}
      : { timeoutMs: options.timeoutMs ?? timeout, connectTimeoutMs: options.connectTimeoutMs ?? timeout };
  const credentials = new Credentials(
    tls === undefined ? undefined : identityProvider(tls),
    token === undefined ? undefined : tokenProvider(token),
  );
  const endpoints = parseEndpoints(options.endpoints);
  const ports: ClientPorts = {
    network: new WsNetwork(credentials.providers),
    credentials,
    timers: new NodeTimers(),
    clock: new NodeClock(),
    random: new NodeRandom(),
    hasher: await sharedHasher(),
    coldCodec: new MsgpackControlCodec(),
    processName,
    onForeignEndpoint: warnOfForeignEndpoint,
  };
  return await connectOver(ports, { ...options, ...timeouts, endpoints });
}

/** npm only warns of an older Node.js, on which some later call would fail. The newest built-in in use is the test. */
function checkRuntime(): void {
  if ('getOrInsert' in Map.prototype) return;
  throw new UsageError(
    'the client needs Node.js 26, Deno 2.8 or Bun 1.3, or a later version: upgrade this runtime',
  );
}

function processName(): string {
  try {
    return `${hostname()}:${process.pid}`;
  } catch {
    // Deno needs --allow-sys for the host name, and released programs run without it.
    return `:${process.pid}`;
  }
}

const NOT_ASYNC =
  'a promise is not supported: load the value in advance, and return it from a synchronous function';

/** Returns a provider of the TLS identity, which is rebuilt only when the PEM contents change. */
function identityProvider(tls: TlsOptions | (() => TlsOptions)): () => TlsIdentity {
  let seen = '';
  let identity: TlsIdentity | undefined;
  const latest = (): TlsIdentity => {
    const given = typeof tls === 'function' ? tls() : tls;
    if (given instanceof Promise) throw new InvalidArgumentError(NOT_ASYNC);
    checkOptions('tls', given, tlsRules);
    const { ca, cert, key, postQuantum } = given;
    if (ca === undefined) throw new InvalidArgumentError("ca is missing: pass the cluster's CA certificate");
    const material = { ca: pemText(ca) as string, cert: pemText(cert), key: pemText(key), postQuantum };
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

/** Returns a token provider. It accepts the text of a token file. */
function tokenProvider(token: string | (() => string)): () => string {
  const latest = (): string => {
    const given: unknown = typeof token === 'function' ? token() : token;
    if (typeof given === 'string') return firstToken(given);
    if (given instanceof Promise) throw new InvalidArgumentError(`token: ${NOT_ASYNC}`);
    throw new InvalidArgumentError(
      `token: must be a string, not ${typeName(given)}: to read a file, use readFileSync(path, 'utf8')`,
    );
  };
  if (/^[\x21-\x7e]+$/.test(latest())) return latest;
  throw new InvalidArgumentError('token: must be non-empty printable ASCII without spaces');
}

function pemText(pem: string | Uint8Array | undefined): string | undefined {
  return pem === undefined || typeof pem === 'string' ? pem : decodeTextFile(pem);
}

/**
 * Like {@link connect}, but over the given ports; for in-process clusters.
 *
 * @internal
 */
export async function connectOver(
  ports: ClientPorts,
  options: ClientOptions & Pick<ConnectOptions, 'wait'>,
): Promise<Db> {
  checkSettings(options);
  const find = options.wait === true ? awaitCluster : findCluster;
  const found = await find({ observe: publishEvent, ...ports }, options);
  if ('code' in found) throw errorOf(found);
  const db = new Db(found);
  coresOfClients.set(db, found);
  return db;
}

function checkSettings(options: ClientOptions): void {
  try {
    for (const [name, value] of Object.entries(settingsOf(options))) {
      const isNumeric =
        name !== 'endpoints' && name !== 'clusterId' && name !== 'region' && name !== 'waitForTransfers';
      assert(!isNumeric || (typeof value === 'number' && value > 0), `${name} must be a positive number`);
    }
  } catch (cause) {
    if (!(cause instanceof InvariantError)) throw cause;
    throw new InvalidArgumentError(`invalid client options: ${cause.message}`, { cause });
  }
}
