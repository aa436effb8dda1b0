import { FlotillaError } from '@flotilla/base';
import type { FollowOptions } from '../backup/points/follow-options.ts';
import { lastPointOf } from '../backup/points/point-chain.ts';
import type { Period, Takeover } from '../backup/succession/record.ts';
import { SuccessionRecords } from '../backup/succession/records.ts';
import { fencingTakeover, mayBeReplaced, replacementText, stateOf } from '../backup/succession/state.ts';
import type { ClientCore } from '../core/index.ts';
import { StandbyCluster } from './cluster.ts';
import { awaitLastPoint } from './demote.ts';
import { closeShards, ownPeriod } from './primary.ts';

const POLL_MS = 5_000;
const CONNECT_POLL_MS = 100;
const REPEAT_WARNING_MS = 300_000;

/** Demotes the cluster of an archiver once its destination records a takeover (decision 206). */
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
      await this.#check().catch((error: unknown) => {
        if (!(error instanceof FlotillaError) || this.#cluster.call.signal?.aborted === true) throw error;
        this.#warn(`a takeover by another cluster cannot be checked or obeyed now: ${error.message}`);
      });
    }
  }

  async #check(): Promise<void> {
    const cluster = this.#cluster;
    if (!mayBeReplaced(stateOf(await this.#records.read(), this.#period))) return;
    await cluster.inspect();
    const role = cluster.marker?.role ?? 'primary';
    if (role !== 'primary' && role !== 'demoted') return;
    this.#period = ownPeriod(cluster);
    if (role === 'demoted' && (await this.#isClosed())) return;
    // An undo adds its record before it opens a shard, so the records are read after the shards.
    const state = stateOf(await this.#records.read(), this.#period);
    const takeover = fencingTakeover(state);
    if (takeover !== undefined) await this.#demote(takeover);
    else if (mayBeReplaced(state))
      this.#warn(
        `${replacementText(cluster.core.clusterId, state)}, but this cluster still accepts writes. Run \`flotilla standby demote\` here. If no other cluster serves, add --undo --force instead`,
      );
  }

  /** An earlier demotion may have been interrupted. */
  async #isClosed(): Promise<boolean> {
    const { marker } = this.#cluster;
    if (marker?.claim === this.#closedClaim) return true;
    const states = await this.#cluster.inspectShards();
    const isClosed = states.every((state) => (state.marker?.role ?? 'primary') !== 'primary');
    if (isClosed) this.#closedClaim = marker?.claim;
    return isClosed;
  }

  async #demote({ successorId, point }: Takeover): Promise<void> {
    const cluster = this.#cluster;
    const { to, onSuccession } = this.#options;
    const shards = await closeShards(cluster);
    onSuccession?.({ event: 'replaced', successorClusterId: successorId });
    const start = await lastPointOf(to, cluster.core.clusterId);
    if (start === undefined) return;
    const { id } = await awaitLastPoint(cluster, start.name, shards, { to });
    onSuccession?.({ event: 'last-point', id, takeoverPointId: point?.id });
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
  const signal = AbortSignal.any([stop.signal, options.signal ?? stop.signal]);
  const archiving = archive({ ...options, signal });
  const fencing = StandbyCluster.use(core, { signal: stop.signal }, async (cluster) => {
    // A client of the test kit learns the ID with its first call.
    while (core.clusterId === '') await cluster.sleep(CONNECT_POLL_MS);
    await new Fence(cluster, options).run();
  });
  await Promise.race([archiving, fencing]).finally(() => stop.abort());
}
