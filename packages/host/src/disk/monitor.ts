import type { StoreId } from '@flotilla/base';
import type { LogSink, PeerLinks } from '@flotilla/ports';
import { FrameKind } from '@flotilla/wire';
import type { Applier } from '../loop/applier.ts';
import type { Committer } from '../loop/committer.ts';
import type { HostTuning } from '../tuning.ts';
import { ConditionBroadcast } from './condition-broadcast.ts';
import type { FreeSpace } from './free-space.ts';
import { DiskWaitTimes } from './wait-times.ts';

interface Dependencies {
  readonly space: FreeSpace;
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
  readonly #slowState: ConditionBroadcast;
  #wasExhausted = false;

  constructor(deps: Dependencies) {
    this.#deps = deps;
    this.#waits = new DiskWaitTimes(deps.tuning);
    this.#slowState = new ConditionBroadcast(deps.links, deps.now, FrameKind.stateSlow, FrameKind.stateQuick);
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
    return this.#waits.isStateSlow;
  }

  /** How long a commit has been pending, if that exceeds the slow-disk threshold. */
  get slowCommitMs(): number | undefined {
    return this.#waits.slowMs;
  }

  /** Whether the peer reports a full or slow disk. */
  isDegraded(storeId: StoreId): boolean {
    return this.isFullAt(storeId) || this.#slowState.holdsAt(storeId);
  }

  broadcast(peers: readonly StoreId[]): void {
    this.#deps.space.shortage.broadcast(peers, this.isFull);
    this.#slowState.broadcast(peers, this.isStateSlow);
  }

  /** Returns false if the frame is not a disk condition. */
  onFrame(storeId: StoreId, kind: number): boolean {
    return this.#deps.space.shortage.onFrame(storeId, kind) || this.#slowState.onFrame(storeId, kind);
  }

  dropped(storeId: StoreId): void {
    this.#deps.space.shortage.dropped(storeId);
    this.#slowState.dropped(storeId);
  }

  /** Samples the pending commits. If one is stuck, returns the reason why the process must exit. */
  tick(now: number): string | undefined {
    const { committer, applier, log } = this.#deps;
    const wasSlow = this.isStateSlow;
    const { isExhausted } = this;
    if (isExhausted && !this.#wasExhausted) log.log('error', 'disk-exhausted', {});
    if (this.#wasExhausted && !isExhausted) log.log('info', 'disk-exhausted-over', {});
    this.#wasExhausted = isExhausted;
    // A commit that waits for space is not stuck, and a restart would not help it.
    const waits = isExhausted
      ? { log: 0, state: 0 }
      : { log: committer.pendingMs(now), state: applier.pendingMs(now) };
    this.#waits.tick(now, waits, applier.hasCapacity);
    const { whyStuck, isStateSlow } = this.#waits;
    if (whyStuck !== undefined) return whyStuck;
    if (isStateSlow && !wasSlow) log.log('warn', 'slow-state', {});
    if (wasSlow && !isStateSlow) log.log('info', 'slow-state-over', {});
    return undefined;
  }
}
