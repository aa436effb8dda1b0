import { assert } from '@flotilla/base';
import type { Clock, ControlCodec, Failpoints, Hasher, Network, Random, Timers } from '@flotilla/ports';
import { isRegionName, limits, REGION_NAME_RULE } from '@flotilla/wire';
import type { ClientEvent } from './client-event.ts';

/** Tells the core when the network would present another token or certificate. */
export interface CredentialSource {
  /** Increases when a dial or `refresh` finds that the credentials have changed. */
  readonly version: number;
  /** Asks the application for its current credentials. */
  refresh(): void;
}

/**
 * The core's external dependencies.
 *
 * @internal
 */
export interface ClientPorts {
  readonly network: Network;
  readonly timers: Timers;
  readonly clock: Clock;
  readonly random: Random;
  readonly hasher: Hasher;
  readonly coldCodec: ControlCodec;
  /** Names the client's process to operators, as in the jobs that it runs. */
  readonly processName?: (() => string) | undefined;
  readonly credentials?: CredentialSource | undefined;
  /** Called synchronously; must not re-enter the core. */
  readonly observe?: (event: ClientEvent) => void;
  /** Called once for each endpoint that belongs to another cluster than the client's `clusterId`. */
  readonly onForeignEndpoint?: (address: string, clusterId: string) => void;
  readonly failpoints?: Failpoints | undefined;
}

export interface ClientOptions {
  /** Any stores of the cluster, `host:port`; the others are found through the config. */
  readonly endpoints: readonly string[];
  /**
   * The only cluster to use, as `flotilla status` prints its ID. Set it in production. Defaults to the cluster of the first
   * store that responds. An endpoint of another cluster causes the process warning `FLOTILLA_CLUSTER_MISMATCH`.
   * `connect` also accepts the IDs of a primary and its standby, separated by a comma, and chooses the open cluster.
   */
  readonly clusterId?: string;
  /** The client's region. `follower` and `stale` reads prefer replicas on stores with this `--region`. */
  readonly region?: string | undefined;
  /** The timeout of a call without its own `timeout`, in ms. It includes all retries. Default: 10,000. */
  readonly timeoutMs?: number;
  /**
   * Pauses the timeout of every read and write while it waits for a slow network that is transferring this client's data.
   * By default, only scans and calls for many keys do so, unless they have their own `timeout`.
   */
  readonly waitForTransfers?: boolean | undefined;
  /** The time limit of `connect`, in ms. Without `wait`, it fails sooner if every endpoint has failed. Default: 5,000. */
  readonly connectTimeoutMs?: number;
  /**
   * The maximum size of a batch of writes, in bytes. A larger write is sent alone. Default: 1 MiB; at most 4,095 KiB.
   */
  readonly batchBytesMax?: number;
  /** The maximum number of writes in a batch. Default and maximum: 4,096. */
  readonly batchCommandsMax?: number;
  /**
   * The maximum number of unanswered batches per group, counted separately for writes and each kind of read. Default:
   * 8; at most 16.
   */
  readonly batchesInFlightMax?: number;
  /** The maximum number of unanswered reads and writes per store. Further ones wait, except renewals of leases. Default and maximum: 4,096. */
  readonly inFlightMax?: number;
  /** The maximum number of unfinished reads and writes. Further ones fail with `OverloadedError`. Default: 65,536. */
  readonly operationsMax?: number;
  /** The same limit for their total size in bytes. Default: 256 MiB. */
  readonly operationBytesMax?: number;
}

export interface Settings {
  readonly endpoints: readonly string[];
  readonly clusterId: string;
  readonly region?: string | undefined;
  readonly timeoutMs: number;
  readonly waitForTransfers?: boolean | undefined;
  readonly connectTimeoutMs: number;
  readonly batchBytesMax: number;
  readonly batchCommandsMax: number;
  readonly batchesInFlightMax: number;
  readonly inFlightMax: number;
  readonly operationsMax: number;
  readonly operationBytesMax: number;
}

/** Upper bound for the entry header, refusal bits and session of a full batch. */
const BATCH_HEAD_BYTES = 1024;

export function settingsOf(options: ClientOptions): Settings {
  const settings: Settings = {
    endpoints: options.endpoints,
    clusterId: options.clusterId ?? '',
    region: options.region,
    timeoutMs: options.timeoutMs ?? 10_000,
    waitForTransfers: options.waitForTransfers ?? false,
    connectTimeoutMs: options.connectTimeoutMs ?? 5_000,
    batchBytesMax: options.batchBytesMax ?? 1_048_576,
    batchCommandsMax: options.batchCommandsMax ?? limits.batchCommands,
    batchesInFlightMax: options.batchesInFlightMax ?? 8,
    inFlightMax: options.inFlightMax ?? limits.inFlightRequests,
    operationsMax: options.operationsMax ?? 65_536,
    operationBytesMax: options.operationBytesMax ?? 268_435_456,
  };
  assert(typeof settings.waitForTransfers === 'boolean', 'waitForTransfers must be true or false');
  assert(settings.endpoints.length > 0, 'a client needs an endpoint');
  assert(
    settings.region === undefined || isRegionName(settings.region),
    `region must be ${REGION_NAME_RULE}`,
  );
  assert(
    settings.batchBytesMax <= limits.batchBytes - BATCH_HEAD_BYTES,
    'batchBytesMax exceeds the entry size limit',
  );
  assert(settings.batchCommandsMax <= limits.batchCommands, 'batchCommandsMax exceeds the command limit');
  assert(settings.inFlightMax <= limits.inFlightRequests, 'inFlightMax exceeds the connection limit');
  assert(
    settings.batchesInFlightMax >= 1 && settings.batchesInFlightMax <= 16,
    'batchesInFlightMax must be between 1 and 16',
  );
  return settings;
}

/** Internal tuning constants. Durations are in ms. */
export const tuning = {
  /** A store that does not accept a connection within this time is skipped. */
  slowDial: 200,
  /** Initial dials of a single endpoint. With one of three stores down, one start in 6,561 fails. */
  singleEndpointDials: 8,
  /** Delay before the next parallel dial of a single endpoint; long enough to spare a busy store. */
  singleEndpointRedial: 1_000,
  handshake: 3_000,
  /** How often a connection looks for new credentials after ordinary denials, and tries refused ones again. */
  credentialsCheck: 1_000,
  /** Backoff of a denied request while its connection is replaced. */
  deniedRetry: 25,
  /** How long a connection with new credentials waits for the replies on its predecessor. */
  switchWait: 1_000,
  /** How often a relayed link tries the store's own address again. */
  directRetry: 10_000,
  /** Silence before a ping, and before closing, while requests are in flight. */
  pingBusy: 1_000,
  deadBusy: 3_000,
  /** The same for an idle connection. */
  pingIdle: 5_000,
  deadIdle: 15_000,
  keepalive: 500,
  /** An unused secondary client is closed after this time. */
  secondaryIdle: 30_000,
  /** After a pause of the process this long, a connection must answer a ping within `pongWait` and two round trips. */
  frozen: 5_000,
  pongWait: 400,
  /** Interval of the checks for silent leaders. */
  silenceCheck: 25,
  /** Wait for a reply before a ping, and for the pong before probing other replicas. A round trip is added to each. */
  replyWait: 50,
  /** A slower handshake is taken for a stall and not for distance. */
  roundTripMax: 300,
  /** Reads avoid a replica for at least this long after it failed to serve one. */
  avoidReplica: 500,
  /** How long a read waits for one replica to fetch a cold value, if others can serve it too. */
  coldWait: 1_000,
  /** Round trips are compared in steps of this size, so that the replicas of one site share the reads. */
  distanceStep: 10,
  backoffMin: 25,
  backoffMax: 2_000,
  /** The longest delay that the client advises after it has refused a call. */
  advisedDelayMax: 5_000,
  conflictMin: 2,
  conflictMax: 64,
  /** Maximum operations of one lane that wait for a lock in a store, each in its own batch. Further ones back off. */
  blockedMax: 64,
  /** With more operations in flight, a locked one backs off and joins a later batch, which costs less than a frame of its own. */
  busyLane: 16,
  /** Maximum backoff while a group has no leader. */
  seekMax: 1_000,
  /** Minimum backoff after a redirect that names no newer route. */
  staleRoute: 25,
  /** How long a not-ready shard is retried at its group's suggested interval before backing off. */
  arrival: 250,
  /** Maximum jitter in the backoff of a throttled write. */
  throttleMax: 500,
  /** Maximum shards tried concurrently at their move targets while the source is unreachable. */
  fallbacksMax: 64,
  configFetchMin: 25,
  configFetchMax: 1_000,
  /** Minimum interval between deadline sweeps. */
  sweepMin: 5,
  /** Maximum commands in a batch to an unconfirmed leader. */
  probeCommands: 64,
  /** Larger writes wait until an empty batch has found the leader. */
  probeBytes: 32_768,
  /** Maximum consecutive redirects followed without backoff. */
  redirectsMax: 3,
  /** Fraction of a session's period of use after which it is renewed in the background. */
  renewAt: 0.9,
  /** A session window that stays full for this long is blocked by a stuck write. */
  stuckWindow: 400,
  /**
   * Backpressure threshold of a socket's send buffer. Even with one more batch, the buffer stays well below
   * the 16 MiB at which the socket disconnects.
   */
  bufferedBytesMax: 8_388_608,
  /** This many gets for one group are sent before the end of the turn. */
  earlyReads: 48,
  /** With this many write batches in flight to a store, a small one waits for the previous batch of its group. */
  busyWriteBatches: 32,
  smallWrites: 32,
  /** Maximum reads per frame, and maximum expected size of their pages. */
  readsPerFrame: 1024,
  readFramePageBytes: 2_097_152,
} as const;
