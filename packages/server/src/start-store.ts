import type { IncomingMessage } from 'node:http';
import { createRequire } from 'node:module';
import { availableParallelism } from 'node:os';
import { withPath } from '@flotilla/base';
import type { Hasher, LogSink, Socket, SocketHandler, SocketPath } from '@flotilla/ports';
import { type DataDirectory, fileSizesOf, openFilesLimit, stateSizesOf } from '@flotilla/storage';
import { memorySharesOf, StoreNode, savedConfig } from '@flotilla/store';
import {
  MsgpackControlCodec,
  NodeClock,
  NodeRandom,
  type NodeTimers,
  nodeJitter,
  nodeSigning,
  PeerMesh,
  type Refusal,
  WsNetwork,
  ZstdCompressor,
} from '@flotilla/transport';
import { type ClusterConfig, entryFormats, SERVED_FORMAT } from '@flotilla/wire';
import type { ClusterRole } from '@flotilla/wire/internal/cluster-role';
import { accessFlagsOf } from './access/access-flags.ts';
import { Authenticator, type AuthenticatorOptions, withRole } from './access/authenticator.ts';
import { hostRefusal } from './access/host-check.ts';
import { PlaintextCallers } from './access/plaintext-callers.ts';
import { readRecoveryTokens } from './access/recovery-tokens.ts';
import { Secrets } from './access/secrets.ts';
import { PinoSink } from './adapters/pino-sink.ts';
import { boundBytesOf, defaultMemoryBytes, storeBytesOf } from './config/memory.ts';
import type { StoreConfig } from './config/settings.ts';
import { isLoopback, parseAddress } from './config/texts.ts';
import { electionsSince } from './console/elections.ts';
import { ConsoleFeed } from './console/feed.ts';
import { KeyBrowser } from './console/key-browser.ts';
import { membershipChanges } from './console/membership-changes.ts';
import { processUsage } from './console/process-usage.ts';
import { consoleRoutes } from './console/routes.ts';
import { checkBootstrap, recordBootstrap } from './datadir/check-bootstrap.ts';
import { checkLayout } from './datadir/check-layout.ts';
import { LoadHistoryFile } from './datadir/load-history-file.ts';
import { openStorage } from './datadir/open-storage.ts';
import { PeerFiles } from './datadir/peer-files.ts';
import { DescriptorBudget } from './health/descriptor-budget.ts';
import { DirectoryMonitor } from './health/directory-monitor.ts';
import { DiscardedCommits } from './health/discarded-commits.ts';
import { EventFindings } from './health/event-findings.ts';
import { startChecks } from './health/start-checks.ts';
import { StartMonitor } from './health/start-monitor.ts';
import { type HttpHandlers, type StaticPages, serveHttp } from './http.ts';
import { httpHandlers } from './http-handlers.ts';
import { resolveLocation } from './kubernetes-location.ts';
import { detectManager, type Launch, launchOf } from './launch.ts';
import { openListener } from './listen.ts';
import { ConnectionMemory } from './memory/connection-memory.ts';
import { collectGarbage } from './memory/full-collection.ts';
import { GarbageLimit } from './memory/garbage-limit.ts';
import { ProcessMetrics } from './metrics/process-metrics.ts';
import { ObjectStores } from './objects/object-stores.ts';
import { checkNotFenced, checkNotRecovering, FENCED_REASON, markFenced } from './recovery/markers.ts';
import { applyTuningOf, borrowedMemoryOf, boundTuningOf, hostTuningOf, tierTuningOf } from './tuning.ts';

const { version } = createRequire(import.meta.url)('../package.json') as { readonly version: string };

/** The composition root, which wires a store to the real clock, network and disk. */

export interface StartHooks {
  /** The process must exit immediately with this code, because the store can no longer be trusted. */
  readonly onFatal: (reason: string, exitCode: number) => void;
  /** Default: JSON lines on standard error. */
  readonly log?: LogSink;
  /** Console files by path. */
  readonly pages?: StaticPages;
  /** `flotilla dev` started the store. */
  readonly isDev?: boolean;
  /** Returns the settings that a start would have now, so that a mistake in their file is reported before it. */
  readonly readSettings?: (() => Promise<StoreConfig>) | undefined;
  /** For the command with which `doctor` suggests restarting another store. */
  readonly settingsFile?: Launch['settingsFile'];
}

export interface RunningStore {
  readonly node: StoreNode;
  /** The advertised address. */
  readonly address: string;
  readonly log: LogSink;
  /** Transfers leadership, finishes requests and closes the data directory. */
  stop(): Promise<void>;
  /** Stops without draining, for when the whole cluster shuts down. Also cuts short a `stop` in progress. */
  stopNow(): Promise<void>;
}

/** Opens the data directory and starts a store. If the store cannot start, closes the data directory and rejects. */
export async function startStore(config: StoreConfig, hooks: StartHooks): Promise<RunningStore> {
  const { id: storeId } = config;
  const sink = hooks.log ?? new PinoSink({ level: config.logLevel, storeId });
  const log = new EventFindings(storeId, sink, new NodeClock());
  const memory = config.memory ?? defaultMemoryBytes();
  const sizes = {
    stateSizes: stateSizesOf(memory),
    entryCacheBytes: memorySharesOf(boundBytesOf(memory)).entries,
  };
  const { directory, timers, hasher } = await openStorage(config.data, { storeId }, log, sizes);
  try {
    checkNotFenced(directory.path);
    checkNotRecovering(directory.path);
    const { logStore, stateStore } = directory;
    const saved = (): ClusterConfig =>
      savedConfig({ logStore, stateStore, hasher, codec: new MsgpackControlCodec() });
    checkLayout(config, saved);
    if (!hooks.isDev) checkBootstrap(config, directory.path, directory.identity?.clusterId ?? '', saved);
    recordBootstrap(config, directory.path);
    const store = await compose(
      { ...config, memory },
      { pages: new Map(), isDev: false, readSettings: undefined, settingsFile: undefined, ...hooks, log },
      directory,
      timers,
      hasher,
    );
    return { ...store, log: sink };
  } catch (error) {
    timers.stop();
    await directory.close();
    throw withPath(error, directory.path);
  }
}

async function compose(
  config: StoreConfig & { readonly memory: number },
  {
    onFatal,
    log,
    pages,
    isDev,
    readSettings,
    settingsFile,
  }: Required<StartHooks> & { readonly log: EventFindings },
  directory: DataDirectory,
  timers: NodeTimers,
  hasher: Hasher,
): Promise<Omit<RunningStore, 'log'>> {
  const { id: storeId } = config;
  const { zone, region } = await resolveLocation(config, log);
  const { incarnation } = directory;
  const clusterId = directory.identity?.clusterId;
  const storageFormat = directory.identity?.formatVersion ?? entryFormats.min;
  const clock = new NodeClock();
  const loadHistory = new LoadHistoryFile(directory.path, log);

  // Listen first, because the OS may choose the port and other components need it. Connections are refused
  // until the handlers are installed.
  const handlers: ListenerHandlers = {
    accept: () => undefined,
    accessOf: () => undefined,
    http: undefined,
    storeCount: () => 0,
    role: () => undefined,
    onReload: () => {},
    onCredentialChange: () => {},
  };
  const secrets = new Secrets({ config, timers, clock, log, onReload: () => handlers.onReload() });
  await secrets.start(clusterId !== undefined);
  const { recoveryTokenFile } = config;
  const recoveryTokens = readRecoveryTokens(recoveryTokenFile);
  if (recoveryTokens !== undefined) log.log('info', 'recovery-token-enabled', { path: recoveryTokenFile });
  const authenticator = new Authenticator({
    identity: secrets.identity,
    tokens: secrets.tokens,
    recoveryTokens,
    trustsPlaintext: config.allowPlaintext === 'anonymous',
    accessOf: (client) => handlers.accessOf(client),
    clock,
    log,
  });
  const descriptors = new DescriptorBudget({ storeId, limit: openFilesLimit(), clock, log });
  const boundBytes = boundBytesOf(config.memory);
  const shares = memorySharesOf(boundBytes);
  const connections = new ConnectionMemory(shares.connections, secrets.identity !== undefined);
  const garbage = new GarbageLimit(storeBytesOf(config.memory));
  const plaintext =
    config.allowPlaintext &&
    new PlaintextCallers({ storeId, userOf: (request) => authenticator.userOf(request), clock, log });
  const refusal = (request: IncomingMessage): Refusal | undefined =>
    hostRefusal(request, config.advertise ?? config.listen, config.origins) ?? authenticator.refusal(request);
  const network = new WsNetwork({
    identity: secrets.identity,
    allowsPlaintext: plaintext !== undefined,
    origins: config.origins,
    refuseClient: (request, openClients) =>
      withRole(refusal(request), handlers.role()) ??
      descriptors.refusal(openClients, handlers.storeCount()) ??
      connections.refusal(openClients),
    credentialOf: (request) => {
      plaintext?.record(request);
      return authenticator.credentialOf(request);
    },
    onCredentialChange: (socket, previous, request) => {
      authenticator.reportChange(socket, previous, request);
      handlers.onCredentialChange(socket);
    },
    onPeerDistrusted: ({ remoteAddress: from, provenStoreId }, why) =>
      log.log('info', 'access-ended', { from, identity: `store ${provenStoreId}`, why }),
    onTurnedAway: (from, why) => log.log('warn', 'connection-refused', { from, why }),
    tuning: {
      ...descriptors.tuning,
      connectionsPerAddressMax: config.connectionsPerAddress,
      arrivingBytesMax: shares.arriving,
    },
    onHttpRequest: (request, response) => {
      plaintext?.record(request);
      const { http } = handlers;
      if (http === undefined) response.writeHead(503).end('starting\n');
      else serveHttp(http, refusal, request, response, (error) => log.log('warn', 'http-failed', { error }));
    },
  });
  handlers.onReload = () => network.recheck();
  const listener = await openListener(network, config.listen, (socket, path) =>
    handlers.accept(socket, path),
  );
  const address = config.advertise ?? listener.address;

  const peerFiles = new PeerFiles(directory, { storeId, incarnation, address }, clock.wallMs(), log);
  const fatal = (reason: string, exitCode: number): void => {
    // Disconnect peers now, because exit may block on a hung disk. A close frame fits only the first
    // sentence.
    mesh.stop('at-once', reason.split('. ')[0]);
    onFatal(reason, exitCode);
  };
  const mesh: PeerMesh = new PeerMesh({
    identity: { storeId, incarnation },
    address,
    clusterId: clusterId ?? '',
    formats: [Math.max(storageFormat, SERVED_FORMAT), entryFormats.max],
    isMigrating: () => node.isMigrating,
    seeds: config.join,
    // A lone founder may have lost its disk after other machines joined it.
    awaitsDials: config.bootstrap.length === 1 && !isLoopback(parseAddress(config.listen).host),
    ...peerFiles.meshOptions,
    onTwin: (reason) => fatal(reason, 70),
    onFenced: () => {
      try {
        markFenced(directory.path);
      } catch (error) {
        log.log('warn', 'fence-not-saved', { error });
      }
      node.stop();
      fatal(FENCED_REASON, 70);
    },
    network,
    timers,
    clock,
    random: nodeJitter(),
    hasher,
    compressor: new ZstdCompressor(),
    log,
  });
  // Commits of this start must not count towards the previous one.
  await peerFiles.flushed();
  const monitor: DirectoryMonitor = new DirectoryMonitor({
    storeId,
    health: directory.health,
    timers,
    log,
    onFatal: (reason) => {
      node.stop();
      fatal(reason, 70);
    },
  });
  const checks = startChecks(config, readSettings, (): StoreNode => node);
  const nextStart = new StartMonitor({ storeId, checks, timers, log });
  const discarded = new DiscardedCommits(storeId, directory.path);
  let identityStored: Promise<void> = Promise.resolve();
  const objectStores = new ObjectStores();
  // Restarting the container or the service of `flotilla dev` would restart all stores, and may delete their data.
  const launch = isDev ? {} : { manager: detectManager(), settingsFile };
  const processMetrics = new ProcessMetrics();
  const node: StoreNode = new StoreNode(
    {
      clock,
      timers,
      // Cryptographic, because session IDs, cluster IDs and keys must be unguessable.
      random: new NodeRandom(),
      signing: nodeSigning,
      hasher,
      codec: new MsgpackControlCodec(),
      logStore: directory.logStore,
      stateStore: directory.stateStore,
      stateCompactor: directory.stateStore.compactor,
      loadHistory,
      links: mesh,
      disk: directory.disk,
      compressor: new ZstdCompressor(),
      openObjectStore: (destination) => objectStores.open(destination),
      log,
    },
    {
      storeId,
      incarnation,
      address,
      addressVersion: peerFiles.addressVersion,
      onTick: (lateMs) => {
        processMetrics.recordDelay(lateMs);
        if (garbage.isReached()) collectGarbage();
      },
      zone,
      region,
      node: config.node,
      isDev,
      accessFlags: (otherId) => accessFlagsOf(config, otherId),
      launchOf: (otherId) => launchOf(launch, storeId, otherId),
      version,
      clusterId,
      bootstrap: config.bootstrap.length > 0 ? config.bootstrap : undefined,
      shardCount: config.shards,
      layout: config.layout,
      authMaxAgeMs: config.authMaxAge,
      tuning: {
        ...hostTuningOf(config),
        ...applyTuningOf(stateSizesOf(config.memory)),
        ...boundTuningOf(shares),
      },
      boundBytes,
      networkBytes: (clients) => connections.bytesOf(clients) + network.arrivingBytes,
      integrityTuning: config.scrubInterval === undefined ? {} : { scrubIntervalMs: config.scrubInterval },
      tierTuning: tierTuningOf(config),
      ...borrowedMemoryOf(config, (bytes) => directory.stateStore.limitIndexCache(bytes)),
      onClusterId: (newClusterId, done) => {
        identityStored = directory.establish(newClusterId).then(
          () => {
            log.log('info', 'cluster-joined', { clusterId: newClusterId, incarnation });
            mesh.setClusterId(newClusterId);
            done();
          },
          (error: unknown) => onFatal(`the identity could not be stored: ${String(error)}`, 70),
        );
      },
      storageFormat: {
        initial: storageFormat,
        raise: (format, done) => {
          identityStored = directory.raiseFormat(format).then(
            () => {
              log.log('info', 'storage-format-raised', { format });
              mesh.requireFormat(format);
              done();
            },
            (error: Error) => {
              log.log('error', 'storage-format-not-raised', { format, error });
              done(error);
            },
          );
        },
      },
      onFatal: fatal,
      processUsage,
      fileSizes: () => fileSizesOf(directory.path),
      cores: availableParallelism(),
      busyMs: () => performance.eventLoopUtilization().active,
      conditionSources: [
        () => log.conditions(),
        () => discarded.conditions(node.config),
        () => monitor.conditions(),
        () => nextStart.conditions(),
        () => descriptors.conditions(),
        () => plaintext?.conditions(mesh.unauthenticatedPeers()) ?? [],
        () => secrets.conditions(handlers.storeCount()),
      ],
    },
  );
  const feed = new ConsoleFeed({
    storeId,
    clock,
    timers,
    overview: (done) => node.overview(done),
    changes: () => membershipChanges(node.config),
    configs: (from, done) => node.history(from, done),
    traffic: (done) => node.traffic(done),
    electionsSince: (ms) => electionsSince(node.host.replicas(), ms),
  });
  const browser = new KeyBrowser(node, address, {
    timers,
    clock,
    hasher,
    random: new NodeRandom(),
    coldCodec: new MsgpackControlCodec(),
  });
  handlers.accessOf = (client) => node.accessOf(client);
  handlers.onCredentialChange = (socket) => node.credentialChanged(socket);
  handlers.role = () => node.config.extensions?.standby?.role;
  handlers.storeCount = () => node.config.stores.length;
  handlers.accept = (socket, path) => {
    if (path === '/peer') return mesh.acceptPeer(socket);
    if (path === '/client') return node.acceptClient(socket);
    return feed.accept(socket, () => {
      const access = node.accessOf(socket);
      return access.has('monitor') && access.staleness() === undefined;
    });
  };
  const { disk } = directory;
  const certificateEndsAtMs = (): number | undefined => secrets.identity?.().expiresAtMs;
  handlers.http = httpHandlers({
    processMetrics,
    storeId,
    incarnation,
    address,
    clock,
    disk,
    fabric: mesh,
    node,
    console: consoleRoutes({
      node,
      browser,
      clock,
      credentialOf: (request) => authenticator.credentialOf(request),
    }),
    pages,
    certificateEndsAtMs,
  });
  node.start();
  mesh.start();
  log.log('info', 'store-started', {
    address,
    incarnation,
    clusterId: clusterId ?? '',
    data: directory.path,
    memoryBytes: config.memory,
  });

  const skipDrain = Promise.withResolvers<void>();
  const stop = async (): Promise<void> => {
    const drained = new Promise<void>((resolve) => node.drain(config.drainTimeout, resolve));
    await Promise.race([drained, skipDrain.promise]);
    feed.stop();
    browser.stop();
    node.stop();
    objectStores.close();
    mesh.stop();
    await new Promise<void>((resolve) => listener.close(resolve));
    timers.stop();
    await peerFiles.flushed();
    await loadHistory.flushed();
    // A stop during bootstrap must wait for the identity to be written.
    await identityStored;
    await directory.close();
    log.log('info', 'store-stopped', {});
  };
  let stopping: Promise<void> | undefined;
  const stopOnce = (): Promise<void> => {
    stopping ??= stop();
    return stopping;
  };
  return {
    node,
    address,
    stop: stopOnce,
    stopNow: () => {
      skipDrain.resolve();
      return stopOnce();
    },
  };
}

interface ListenerHandlers {
  onReload: () => void;
  onCredentialChange: (socket: Socket) => void;
  accept: (socket: Socket, path: SocketPath) => SocketHandler | undefined;
  accessOf: AuthenticatorOptions['accessOf'];
  http: HttpHandlers | undefined;
  storeCount: () => number;
  role: () => ClusterRole['role'] | undefined;
}
