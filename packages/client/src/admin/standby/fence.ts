import { FlotillaError, shell } from '@flotilla/base';
import type { ClientCore } from '../../core/index.ts';
import { BackupError } from '../backup/backup-error.ts';
import type { FollowOptions } from '../backup/points/follow-options.ts';
import { lastPointOf } from '../backup/points/point-chain.ts';
import type { Period, Takeover } from '../backup/succession/record.ts';
import { SuccessionRecords } from '../backup/succession/records.ts';
import { fencingTakeover, mayBeReplaced, replacementText, stateOf } from '../backup/succession/state.ts';
import { StandbyCluster } from './cluster.ts';
import { awaitLastPoint } from './demote.ts';
import { closeShards, ownPeriod } from './primary.ts';
import type { StandbyView } from './view.ts';

const POLL_MS = 5_000;
const CONNECT_POLL_MS = 100;
const REPEAT_WARNING_MS = 300_000;

interface Demotion {
  readonly takeover: Takeover;
  readonly shards: Awaited<ReturnType<typeof closeShards>>;
}

/** Demotes the cluster of an archiver once its destination records a takeover (docs/internals/standby.md#succession-records). */
class Fence {
  readonly #cluster: StandbyCluster;
  readonly #options: FollowOptions;
  readonly #records: SuccessionRecords;
  /** The last one that was read. Periods only advance, so earlier records need no call that would wake the cluster. */
  #period: Period = { since: 0 };
  /** The claim under which all shards were found closed. */
  #closedClaim: number | undefined;
  #warned = { message: '', atMs: 0 };

  constructor(cluster: StandbyCluster, options: FollowOptions) {
    this.#cluster = cluster;
    this.#options = options;
    this.#records = new SuccessionRecords(options.to, cluster.core.clusterId, { signKey: options.signKey });
  }

  /** Rejects when the signal of the cluster fires. No failure may end the archiving. */
  async run(): Promise<never> {
    for (; ; await this.#cluster.sleep(POLL_MS)) {
      try {
        const closed = await this.#check();
        if (closed !== undefined) await this.#reportLastPoint(closed);
      } catch (error) {
        if (!(error instanceof FlotillaError) || this.#cluster.call.signal?.aborted === true) throw error;
        this.#warnOfFailure(error);
      }
    }
  }

  /** Completes one check after the archiver has failed. It waits for a cluster that is starting, but not for the destination. */
  async finish(): Promise<void> {
    for (; ; await this.#cluster.sleep(POLL_MS)) {
      try {
        await this.#check();
        return;
      } catch (error) {
        if (!(error instanceof FlotillaError) || error instanceof BackupError || error.retry === 'never')
          return;
        this.#warnOfFailure(error);
      }
    }
  }

  /** Returns the demotion, if it has made one. */
  async #check(): Promise<Demotion | undefined> {
    const cluster = this.#cluster;
    const entries = await this.#records.read();
    if (!mayBeReplaced(stateOf(entries, this.#period))) return undefined;
    const inspected = await cluster.inspect();
    const role = inspected.marker?.role ?? 'primary';
    if (role !== 'primary' && role !== 'demoted') return undefined;
    this.#period = await ownPeriod(cluster, inspected);
    const view = role === 'demoted' ? await this.#unlessClosed(inspected) : inspected;
    if (view === undefined) {
      const found = stateOf(entries, this.#period);
      if (found.kind === 'replaced') await cluster.recordSuccessor(inspected, found.takeover.successorId);
      return undefined;
    }
    // An undo adds its record before it opens a shard, so the records are read after the shards.
    const state = stateOf(await this.#records.read(), this.#period);
    const takeover = fencingTakeover(state);
    if (takeover !== undefined) {
      const shards = await closeShards(cluster, view, {
        cause: 'replaced',
        successorId: takeover.successorId,
      });
      this.#options.onSuccession?.({ event: 'replaced', successorClusterId: takeover.successorId });
      return { takeover, shards };
    }
    if (mayBeReplaced(state))
      this.#warn(
        `${replacementText(cluster.core.clusterId, state)}, but this cluster still accepts writes. Run \`${shell`flotilla standby demote DEST --cluster-id ${cluster.core.clusterId}`}\` here. If no other cluster serves, add --undo --force instead`,
      );
    return undefined;
  }

  /** Returns undefined if all shards are closed. An earlier demotion may have been interrupted. */
  async #unlessClosed(before: StandbyView): Promise<StandbyView | undefined> {
    const claim = before.marker?.claim;
    if (claim === this.#closedClaim) return undefined;
    const { view, states } = await this.#cluster.inspectShards(before);
    if (states.some((state) => (state.marker?.role ?? 'primary') === 'primary')) return view;
    this.#closedClaim = claim;
    return undefined;
  }

  async #reportLastPoint({ takeover, shards }: Demotion): Promise<void> {
    const cluster = this.#cluster;
    const { to, onSuccession } = this.#options;
    const start = await lastPointOf(to, cluster.core.clusterId);
    if (start === undefined) return;
    const { id } = await awaitLastPoint(cluster, start.name, shards, { to });
    onSuccession?.({ event: 'last-point', id, takeoverPointId: takeover.point?.id || undefined });
  }

  #warnOfFailure({ message }: FlotillaError): void {
    this.#warn(`a takeover by another cluster cannot be checked or obeyed now: ${message}`);
  }

  #warn(message: string): void {
    const atMs = this.#cluster.core.ports.clock.monoMs();
    if (message === this.#warned.message && atMs - this.#warned.atMs < REPEAT_WARNING_MS) return;
    this.#warned = { message, atMs };
    this.#options.onSuccession?.({ event: 'warning', message });
  }
}

/** Checks for a takeover until `archive` ends. It runs beside the archiver, which may be waiting or taking a long backup. */
export async function withFence(
  core: ClientCore,
  options: FollowOptions,
  archive: (options: FollowOptions) => Promise<void>,
): Promise<void> {
  const stop = new AbortController();
  const { signal = new AbortController().signal } = options;
  const archiving = archive({ ...options, signal: AbortSignal.any([stop.signal, signal]) });
  const fencing = StandbyCluster.use(core, { signal: stop.signal }, async (cluster) => {
    // A client of the test kit learns the ID with its first call.
    while (core.clusterId === '') await cluster.sleep(CONNECT_POLL_MS);
    await new Fence(cluster, options).run();
  }).catch((error: unknown) => {
    // The archiver decides how the call ends after its client is closed.
    if (core.isEnded) return archiving;
    throw error;
  });
  try {
    await Promise.race([archiving, fencing]).finally(() => stop.abort());
  } catch (error) {
    // A successor can cause the failure, as by a new encryption key. The cluster must not stay open for that reason.
    if (error instanceof FlotillaError && core.clusterId !== '')
      await StandbyCluster.use(core, { signal }, (cluster) => new Fence(cluster, options).finish()).catch(
        () => {},
      );
    throw error;
  }
}
