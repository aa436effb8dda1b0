import { quote } from '@flotilla/base';
import { type PostQuantum, parseAddresses, parseDuration, parsePostQuantum } from '@flotilla/server/texts';
import { Command } from 'commander';
import { CommandFailure } from './failure.ts';
import { addFlags, type Flags, type OptionsOf } from './flags.ts';
import { secretPathOf } from './secret-path.ts';

/** Options that every command takes, before or after its name. */

const DEFAULT_ENDPOINTS = '127.0.0.1:7401,127.0.0.1:7402,127.0.0.1:7403';

interface ReadOptions {
  readonly read: 'linearizable' | 'follower' | 'stale';
  /** Maximum staleness of a `stale` read in milliseconds. Defaults to the client's. */
  readonly maxAge?: number;
}

export interface Globals {
  readonly endpoints: readonly string[];
  readonly clusterId?: string | undefined;
  readonly json: boolean;
  readonly timeoutMs: number;
  /** Whether --timeout was explicit. Otherwise bulk commands use a longer default. */
  readonly timeoutGiven: boolean;
  readonly read: ReadOptions;
  readonly region?: string | undefined;
  readonly access: Access;
}

/** Paths of the credential files, and the TLS mode. `store` uses the same flags for itself. */
export interface Access {
  readonly tlsCa: string | undefined;
  readonly tlsCert: string | undefined;
  readonly tlsKey: string | undefined;
  readonly tlsPostQuantum?: PostQuantum | undefined;
  readonly tokenFile: string | undefined;
}

const globalFlags = {
  endpoints: [
    '--endpoints <addresses>',
    `comma-separated store addresses (FLOTILLA_ENDPOINTS; default ${DEFAULT_ENDPOINTS})`,
  ],
  clusterId: [
    '--cluster-id <id>',
    'connect only to this cluster, or to the open one of ID,ID (FLOTILLA_CLUSTER_ID)',
  ],
  json: ['--json', 'print one JSON value per line'],
  timeout: [
    '--timeout <time>',
    'timeout per operation, including retries (default 5s; 4s for gateway; 30s for load and dump)',
  ],
  read: [
    '--read <level>',
    'read consistency: linearizable (default), follower, stale, or stale=2s to set the maximum age',
  ],
  region: [
    '--region <name>',
    'region of this client or store, for nearest reads and placement policies (FLOTILLA_REGION)',
  ],
  tlsCa: ['--tls-ca <file>', 'enable TLS and trust only these CAs (FLOTILLA_TLS_CA)'],
  tlsCert: ['--tls-cert <file>', 'TLS certificate of this client or store (FLOTILLA_TLS_CERT)'],
  tlsKey: ['--tls-key <file>', 'private key for --tls-cert (FLOTILLA_TLS_KEY)'],
  tlsPostQuantum: [
    '--tls-post-quantum <mode>',
    'prefer (default) or require a post-quantum key exchange (FLOTILLA_TLS_POST_QUANTUM)',
  ],
  tokenFile: [
    '--token-file <file>',
    'auth tokens, one per line; a client sends the first, a store accepts all (FLOTILLA_TOKEN_FILE)',
  ],
} as const satisfies Flags;
export type GlobalOptions = Partial<OptionsOf<typeof globalFlags>>;

export function addGlobals(program: Command): void {
  addFlags(program, globalFlags);
}

/** Turns the global options that were given back into arguments. */
export function globalArguments(options: Readonly<Record<string, unknown>>): string[] {
  const program = new Command();
  addGlobals(program);
  return program.options.flatMap((option) => {
    const value = options[option.attributeName()];
    if (value === undefined) return [];
    return typeof value === 'string' ? `${option.long}=${value}` : `${option.long}`;
  });
}

/** Prefixes a parse error with the flag or variable that caused it. */
export function parseOption<T>(place: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    throw new CommandFailure(`${place}: ${(error as Error).message}`);
  }
}

export function durationOf(text: string, flag: string): number {
  return parseOption(flag, () => parseDuration(text));
}

export type Environment = Readonly<Record<string, string | undefined>>;

/** Treats an empty variable as unset, which is how scripts and containers often clear one. */
export function variable(environment: Environment, name: string): string | undefined {
  return environment[name] || undefined;
}

export function readGlobals(options: GlobalOptions, environment: Environment): Globals {
  const flag = options.endpoints;
  const place = flag === undefined ? 'FLOTILLA_ENDPOINTS' : '--endpoints';
  const text = flag ?? variable(environment, 'FLOTILLA_ENDPOINTS') ?? DEFAULT_ENDPOINTS;
  const endpoints = parseOption(place, () => parseAddresses(text));
  const { timeout } = options;
  return {
    endpoints: [...new Set(endpoints)],
    clusterId: (options.clusterId ?? environment.FLOTILLA_CLUSTER_ID) || undefined,
    json: options.json === true,
    timeoutMs: parseOption('--timeout', () => readTimeout(timeout)),
    timeoutGiven: timeout !== undefined,
    read: parseOption('--read', () => readLevel(options.read ?? 'linearizable')),
    region: (options.region ?? environment.FLOTILLA_REGION) || undefined,
    access: readAccess(options, environment),
  };
}

function readAccess(options: GlobalOptions, environment: Environment): Access {
  const path = (given: string | undefined, flag: string, name: string): string | undefined => {
    const text = given ?? variable(environment, name);
    return text === undefined
      ? undefined
      : parseOption(given === undefined ? name : flag, () => secretPathOf(flag, text));
  };
  const mode = options.tlsPostQuantum ?? variable(environment, 'FLOTILLA_TLS_POST_QUANTUM');
  const modePlace = options.tlsPostQuantum === undefined ? 'FLOTILLA_TLS_POST_QUANTUM' : '--tls-post-quantum';
  const access = {
    tlsCa: path(options.tlsCa, '--tls-ca', 'FLOTILLA_TLS_CA'),
    tlsCert: path(options.tlsCert, '--tls-cert', 'FLOTILLA_TLS_CERT'),
    tlsKey: path(options.tlsKey, '--tls-key', 'FLOTILLA_TLS_KEY'),
    tlsPostQuantum: mode === undefined ? undefined : parseOption(modePlace, () => parsePostQuantum(mode)),
    tokenFile: path(options.tokenFile, '--token-file', 'FLOTILLA_TOKEN_FILE'),
  };
  if (access.tlsCa !== undefined || (access.tlsCert === undefined && access.tlsKey === undefined))
    return access;
  throw new CommandFailure("--tls-cert and --tls-key require --tls-ca, the CA of the stores' certificates");
}

function readTimeout(text: string | undefined): number {
  const ms = parseDuration(text ?? '5s');
  if (ms < 1 || ms > 86_400_000) throw new CommandFailure(`${quote(text)} is out of range: use 1ms to 24h`);
  return ms;
}

function readLevel(text: string): ReadOptions {
  if (text === 'linearizable' || text === 'follower' || text === 'stale') return { read: text };
  if (text.startsWith('stale=')) return { read: 'stale', maxAge: parseDuration(text.slice(6)) };
  throw new CommandFailure(
    `${quote(text)} is not a read level: use linearizable, follower, stale or stale=2s`,
  );
}
