import type { StoreId } from '@flotilla/base';
import type { LogSink, PeerLinks } from '@flotilla/ports';
import { FrameKind } from '@flotilla/wire';
import type { Applier } from '../loop/applier.ts';
import type { Committer } from '../loop/committer.ts';
import type { Replica } from '../replica/replica.ts';
import type { HostTuning } from '../tuning.ts';
import type { ApplyBacklog } from './apply-backlog.ts';
import { ConditionBroadcast } from './condition-broadcast.ts';
import type { FreeSpace } from './free-space.ts';
import { DiskWaitTimes } from './wait-times.ts';

interface Dependencies {
  readonly space: FreeSpace;
  readonly backlog: ApplyBacklog;
  readonly committer: Committer;
  readonly applier: Applier;
  readonly links: PeerLinks;
  readonly log: LogSink;
  readonly tuning: HostTuning;
  readonly now: () => number;
}

/** Tracks whether the local disks are full or slow, and exchanges these conditions with the peers. */
export class DiskMonitor {
  readonly #deps: Dependencies;
  readonly #waits: DiskWaitTimes;
  readonly #slowness: ConditionBroadcast;
  #wasExhausted = false;

  constructor(deps: Dependencies) {
    this.#deps = deps;
    this.#waits = new DiskWaitTimes(deps.tuning);
    this.#slowness = new ConditionBroadcast(deps.links, deps.now, FrameKind.stateSlow, FrameKind.stateQuick);
  }

  get isFull(): boolean {
    return this.#deps.space.isShort;
  }

  get isExhausted(): boolean {
    return this.#deps.space.isExhausted;
  }

  /** Whether the peer reports a full disk. */
  isFullAt(storeId: StoreId): boolean {
    return this.#deps.space.shortage.holdsAt(storeId);
  }

  /** Whether the state store persistently falls behind the write rate. */
  get isStateSlow(): boolean {
    return this.#waits.isStateSlow || this.isBacklogLarge;
  }

  get isBacklogLarge(): boolean {
    return this.#deps.backlog.isLarge;
  }

  /** Whether the log has recently stalled or limited the write rate. */
  get isLogSlow(): boolean {
    return this.#waits.isLogSlow;
  }

  /** Whether leaders are asked to pause replication to this store. */
  get isBacklogFull(): boolean {
    return this.#deps.backlog.isFull;
  }

  /** Whether this store should lead only where no faster one can. */
  get isSlow(): boolean {
    return this.isStateSlow || this.isLogSlow;
  }

  get isStalled(): boolean {
    return this.#waits.isStalled;
  }

  /** Whether the peer reports a full or slow disk. */
  isDegraded(storeId: StoreId): boolean {
    return (
      this.isFullAt(storeId) ||
      this.#slowness.holdsAt(storeId) ||
      this.#deps.backlog.condition.holdsAt(storeId)
    );
  }

  broadcast(peers: readonly StoreId[]): void {
    this.#deps.space.shortage.broadcast(peers, this.isFull);
    this.#slowness.broadcast(peers, this.isSlow);
    this.#deps.backlog.condition.broadcast(peers, this.isBacklogFull);
  }

  /** Returns false if the frame is not a disk condition. */
  onFrame(storeId: StoreId, kind: number): boolean {
    return (
      this.#deps.space.shortage.onFrame(storeId, kind) ||
      this.#slowness.onFrame(storeId, kind) ||
      this.#deps.backlog.condition.onFrame(storeId, kind)
    );
  }

  dropped(storeId: StoreId): void {
    this.#deps.space.shortage.dropped(storeId);
    this.#slowness.dropped(storeId);
    this.#deps.backlog.condition.dropped(storeId);
  }

  /** Samples the pending commits. If one is stuck, returns the reason why the process must exit. */
  tick(now: number, replicas: readonly Replica[]): string | undefined {
    const { committer, applier, backlog, log } = this.#deps;
    const { isStateSlow: wasStateSlow, isLogSlow: wasLogSlow, isBacklogFull: wasBacklogFull } = this;
    const { isExhausted } = this;
    if (isExhausted && !this.#wasExhausted) log.log('error', 'disk-exhausted', {});
    if (this.#wasExhausted && !isExhausted) log.log('info', 'disk-exhausted-over', {});
    this.#wasExhausted = isExhausted;
    // A commit that waits for space is not stuck, and a restart would not help it.
    const waits = isExhausted
      ? { log: 0, state: 0 }
      : { log: committer.pendingMs(now), state: applier.pendingMs(now) };
    this.#waits.tick(now, waits, {
      log: committer.hasBacklog && replicas.some((replica) => replica.hasFasterQuorum),
      state: !applier.hasCapacity,
    });
    const { whyStuck } = this.#waits;
    if (whyStuck !== undefined) return whyStuck;
    backlog.tick(replicas);
    this.#logChange('slow-state', wasStateSlow, this.isStateSlow);
    this.#logChange('slow-disk', wasLogSlow, this.isLogSlow, {
      pendingMs: Math.round(Math.max(waits.log, committer.lastSyncMs)),
    });
    this.#logChange('apply-backlog', wasBacklogFull, this.isBacklogFull);
    return undefined;
  }

  #logChange(event: string, held: boolean, holds: boolean, fields: Record<string, number> = {}): void {
    if (holds && !held) this.#deps.log.log('warn', event, fields);
    if (held && !holds) this.#deps.log.log('info', `${event}-over`, {});
  }
}
