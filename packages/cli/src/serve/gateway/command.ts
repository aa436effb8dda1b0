import { once } from 'node:events';
import { quote } from '@flotilla/base';
import type { GatewayOptions } from '@flotilla/gateway';
import { addressText, type HostPort, isLoopback, parseAddress } from '@flotilla/server/texts';
import { flagOf, integerIn } from '../../framework/arguments.ts';
import { type Context, defineCommand } from '../../framework/command-spec.ts';
import { CommandFailure } from '../../framework/failure.ts';
import type { Flags, OptionsOf } from '../../framework/flags.ts';
import { type Access, durationOf, parseOption } from '../../framework/globals.ts';
import { secretPathOf } from '../../framework/secret-path.ts';
import { untilSignal } from '../../framework/signals/until-signal.ts';
import type { GatewaySecrets } from './secrets.ts';

const REDIS_ADDRESS = '127.0.0.1:6379';
/** Shorter than the read timeout of redis-py, which then resends a write. It does not resend after an error reply. */
const DEFAULT_TIMEOUT_MS = 4000;

function addressOf(text: string, flag: string): HostPort {
  // Without a port, the parser would choose that of a store.
  if (!/(^|:)\d+$/.test(text)) throw new CommandFailure(`${flag}: ${quote(text)} has no port: use HOST:PORT`);
  return parseOption(flag, () => parseAddress(text));
}

function listenAddress(flag: string, text: string, options: CommandOptions): HostPort {
  const address = addressOf(text, flag);
  if (isLoopback(address.host) || options.listenCert !== undefined || options.insecure) return address;
  throw new CommandFailure(
    `${flag} ${text} is not a loopback address, so data and tokens would cross the network in clear text: ` +
      'set --listen-cert and --listen-key, or --insecure on a trusted network',
  );
}

/** With `--http`, Redis clients are served only if `--listen` is given too. */
function addressesOf(options: CommandOptions): Record<'redis' | 'http' | 'monitoring', HostPort | undefined> {
  const { http, listen = http === undefined ? REDIS_ADDRESS : undefined } = options;
  const redisOption = (['prefix', 'disableCommands', 'scriptTimeout'] as const).find(
    (name) => options[name] !== undefined,
  );
  if (listen === undefined && redisOption !== undefined)
    throw new CommandFailure(
      `${flagOf(redisOption)} applies only to Redis clients: omit it, or add --listen`,
    );
  if (http === undefined && options.monitor === undefined && options.allowOrigin !== undefined)
    throw new CommandFailure('--allow-origin needs --http or --monitor');
  return {
    redis: listen === undefined ? undefined : listenAddress('--listen', listen, options),
    http: http === undefined ? undefined : listenAddress('--http', http, options),
    monitoring: options.monitor,
  };
}

/** Starts a server, and returns it with the address that it has bound. */
async function bind<Server>(
  flag: string,
  address: HostPort,
  start: (address: HostPort) => Promise<Server>,
): Promise<[Server, string]> {
  const { withIpv4Fallback } = await import('@flotilla/server/endpoint');
  let bound = addressText(address);
  const server = await withIpv4Fallback(bound, (text) => {
    bound = text;
    return start(parseAddress(text));
  }).catch((error: NodeJS.ErrnoException) => {
    if (error.syscall === undefined) throw error;
    throw new CommandFailure(`cannot listen on ${bound} (${error.code}): choose another ${flag} address`);
  });
  return [server, bound];
}

interface Readiness {
  /** For Redis clients. */
  url?: string;
  http?: string;
  needsAuth: boolean;
}

async function reportReady({ output }: Context, { url, http, needsAuth }: Readiness): Promise<void> {
  const urls = [url, http].filter((each) => each !== undefined).join(' and ');
  const credential = http === undefined ? 'AUTH with a token' : 'a token';
  const who = needsAuth ? `clients must send ${credential}` : 'anyone who can connect has access';
  await (output.json
    ? output.value({ event: 'ready', url, http, needsAuth })
    : output.line(`gateway is ready at ${urls}; ${who}`));
  await output.flush();
}

function commaSeparated(text: string, earlier: string[] | undefined): string[] {
  return [...(earlier ?? []), ...text.split(',')];
}

/** Parses `--script-timeout`. A script runs inside a transaction, which `--timeout` limits. */
function scriptTimeout(options: CommandOptions, timeoutMs: number): number | undefined {
  if (options.scriptTimeout === undefined) return undefined;
  const text = options.scriptTimeout;
  const ms = durationOf(text, '--script-timeout');
  if (ms < 100 || ms > 3_600_000)
    throw new CommandFailure(`--script-timeout: ${quote(text)} is out of range: use 100ms to 1h`);
  if (2 * ms > timeoutMs)
    throw new CommandFailure(
      `--script-timeout ${text} leaves a script too little time to commit: set --timeout to at least ${2 * ms}ms`,
    );
  return ms;
}

function listenerTls(
  options: CommandOptions,
  access: Access,
  secrets: GatewaySecrets,
): GatewayOptions['tls'] {
  if (options.listenCert === undefined && options.listenKey === undefined) return undefined;
  const pathOf = (name: 'listenCert' | 'listenKey'): string => {
    const path = options[name];
    if (typeof path !== 'string') throw new CommandFailure('give both --listen-cert and --listen-key');
    return parseOption(flagOf(name), () => secretPathOf(flagOf(name), path));
  };
  const latest = secrets.listener(pathOf('listenCert'), pathOf('listenKey'));
  return () => ({ ...latest(), postQuantum: access.tlsPostQuantum });
}

/**
 * Returns the function that connects the gateway to the cluster. The process's own credentials may come from its
 * environment, so they are used only on request.
 */
function connector(
  { globals, output }: Context,
  timeoutMs: number,
  shares: boolean,
  secrets: GatewaySecrets,
): GatewayOptions['connect'] {
  const { endpoints, clusterId = '', region, access } = globals;
  const hasOwn = access.tokenFile !== undefined || access.tlsCert !== undefined;
  if (shares && !hasOwn) throw new CommandFailure('--share-credentials needs --token-file or --tls-cert');
  if (hasOwn && !shares)
    output.note('FLOTILLA_TOKEN_FILE and FLOTILLA_TLS_CERT are ignored without --share-credentials');
  const { trust, own } = secrets.credentials(
    shares ? access : { ...access, tlsCert: undefined, tlsKey: undefined, tokenFile: undefined },
  );
  return async (token) => {
    const { connect } = await import('@flotilla/client');
    const credentials = token === undefined ? own : { ...trust, token };
    return connect({ endpoints, clusterId, region, timeoutMs, connectTimeoutMs: timeoutMs, ...credentials });
  };
}

const gatewayFlags = {
  listen: [
    '--listen <address>',
    `host and port for Redis clients (default without --http: ${REDIS_ADDRESS})`,
  ],
  http: ['--http <address>', 'host and port for the HTTP API'],
  monitor: [
    '--monitor <address>',
    'host and port for only /livez, /readyz and /metrics, without TLS',
    { parse: addressOf },
  ],
  allowOrigin: [
    '--allow-origin <origins>',
    'let web pages of these comma-separated origins call the HTTP API, and serve metrics under their names',
    { collect: commaSeparated },
  ],
  listenCert: ['--listen-cert <file>', 'serve TLS with this certificate'],
  listenKey: ['--listen-key <file>', 'private key for --listen-cert'],
  insecure: ['--insecure', 'allow an address other than loopback without TLS'],
  shareCredentials: [
    '--share-credentials',
    'give clients without a token the rights of --token-file or --tls-cert',
  ],
  prefix: ['--prefix <prefix>', 'store Redis keys under this prefix, apart from those of native clients'],
  disableCommands: [
    '--disable-commands <names>',
    'refuse these comma-separated commands, also in scripts',
    { collect: commaSeparated },
  ],
  maxConnections: [
    '--max-connections <n>',
    'refuse connections beyond this number, for each protocol',
    { default: '10000', parse: integerIn(1, 1_000_000) },
  ],
  scriptTimeout: [
    '--script-timeout <duration>',
    'stop a Lua script after this time (default 2s; at most half of --timeout)',
  ],
} as const satisfies Flags;
type CommandOptions = OptionsOf<typeof gatewayFlags>;

export const gatewayCommand = defineCommand({
  usage: 'gateway',
  summary: 'serve the cluster to Redis or HTTP clients until SIGTERM',
  examples: [
    'gateway --listen 127.0.0.1:6379 --prefix redis/ --disable-commands keys',
    'gateway --http 0.0.0.0:7400 --listen-cert gateway.crt --listen-key gateway.key --tls-ca ca.crt',
  ],
  flags: gatewayFlags,
  inapplicable: (_, { shareCredentials }) => [
    !shareCredentials && [['tokenFile', 'tlsCert', 'tlsKey'], 'without --share-credentials'],
  ],
  async run(context, _args, options) {
    const { globals, output } = context;
    const { redis, http, monitoring } = addressesOf(options);
    const timeoutMs = globals.timeoutGiven ? globals.timeoutMs : DEFAULT_TIMEOUT_MS;
    const scriptTimeoutMs = scriptTimeout(options, timeoutMs);
    const { GatewaySecrets } = await import('./secrets.ts');
    using secrets = new GatewaySecrets((line) => output.note(line));
    const tls = listenerTls(options, globals.access, secrets);
    const shares = options.shareCredentials;
    const { Monitor, serveMonitor } = await import('@flotilla/gateway/monitoring');
    const monitor = new Monitor(() => secrets.expiresAtMs);
    const settings = {
      monitor,
      tls,
      connect: connector(context, timeoutMs, shares, secrets),
      timeoutMs,
      scriptTimeoutMs,
      prefix: options.prefix,
      disabledCommands: options.disableCommands,
      allowedOrigins: options.allowOrigin,
      audit: (record: object) =>
        output.note(
          JSON.stringify({ level: 'info', time: new Date().toISOString(), event: 'audit', ...record }),
        ),
      maxConnections: options.maxConnections,
      certificateExpiresAtMs: () => secrets.expiresAtMs,
      warn: (message: string) => output.note(message),
    };
    await secrets.start();
    const servers: { close(): Promise<void> }[] = [];
    const closeAll = () => Promise.all(servers.splice(0).map((server) => server.close()));
    const readiness: Readiness = { needsAuth: false };
    try {
      if (redis !== undefined) {
        const { Gateway } = await import('@flotilla/gateway');
        const [server, address] = await bind('--listen', redis, (at) =>
          Gateway.start({ ...at, ...settings }),
        );
        servers.push(server);
        readiness.url = `${tls === undefined ? 'redis' : 'rediss'}://${address}`;
        readiness.needsAuth = !server.allowsAnonymous;
      }
      if (http !== undefined) {
        const { HttpGateway } = await import('@flotilla/gateway/http');
        const [server, address] = await bind('--http', http, (at) =>
          HttpGateway.start({ ...at, ...settings }),
        );
        servers.push(server);
        readiness.http = `${tls === undefined ? 'http' : 'https'}://${address}`;
        readiness.needsAuth = !(await server.allowsAnonymous());
      }
      // A standby learns the credentials when it is promoted.
      if (shares && readiness.needsAuth && !(await monitor.isClusterClosed()))
        throw new CommandFailure(
          'the cluster refused the shared credentials: check --token-file and --tls-cert',
        );
      const [opened] =
        monitoring === undefined
          ? []
          : await bind('--monitor', monitoring, (at) => serveMonitor(monitor, at, settings));
      using _monitorPort = opened;
      await untilSignal(async (signal) => {
        const stopped = once(signal, 'abort');
        await reportReady(context, readiness);
        await stopped;
        await closeAll();
      });
    } finally {
      await closeAll();
    }
  },
});
