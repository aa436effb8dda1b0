import { type Prng, Reader, type StoreId } from '@flotilla/base';
import type { Lane, PeerHandler, PeerLinks, PeerStatus, Timers, Urgency } from '@flotilla/ports';
import { FrameKind, readHeartbeats, readRaftMessage } from '@flotilla/wire';
import type { StoreWatch } from './store-watch.ts';

/** Probabilities that a frame is dropped, duplicated or delayed, on any connection. */
export interface FrameFaults {
  loss: number;
  doubles: number;
  late: number;
}

/**
 * The frames of consensus. Only these frames and move frames may be dropped or duplicated on a live connection.
 * Streams need reliable delivery.
 */
const consensus: ReadonlySet<number> = new Set([
  FrameKind.raft,
  FrameKind.beat,
  FrameKind.beatAck,
  FrameKind.voteRefusal,
]);

/** Frames of moves, transaction recovery and evidence. All must tolerate the loss or delay of any message. */
const ofMoves: ReadonlySet<number> = new Set([
  FrameKind.moveAsk,
  FrameKind.moveReply,
  FrameKind.moveStep,
  FrameKind.moveStepReply,
  FrameKind.recovery,
  FrameKind.recoveryReply,
  FrameKind.statementRequests,
  FrameKind.statements,
  FrameKind.publicKey,
]);

const ofConfigs: ReadonlySet<number> = new Set([FrameKind.config, FrameKind.configDelta]);

const LATE_MS_MAX = 60;
/** A delayed frame may arrive after its move has finished and the next one has started. */
const AGED_CHANCE = 0.3;
const AGED_MS_MAX = 6_000;

export interface ObservedLinksOptions {
  readonly inner: PeerLinks;
  readonly watch: StoreWatch;
  readonly faults: FrameFaults;
  readonly moveFaults: FrameFaults;
  /** Stores that receive no configs, by fault name. */
  readonly deaf: ReadonlyMap<string, string>;
  readonly random: Prng;
  readonly timers: Timers;
}

/**
 * Wraps a store's peer links to report outgoing frames to the checker and to drop, duplicate or delay them.
 */
export class ObservedLinks implements PeerLinks {
  readonly #options: ObservedLinksOptions;

  constructor(options: ObservedLinksOptions) {
    this.#options = options;
  }

  send(storeId: StoreId, lane: Lane, kind: number, body: Uint8Array, urgency: Urgency): boolean {
    const { inner, random, timers, deaf } = this.#options;
    if (deaf.size > 0 && ofConfigs.has(kind) && [...deaf.values()].includes(storeId)) return true;
    const faults = this.#faultsOf(kind);
    if (consensus.has(kind)) this.#observe(kind, body);
    if (faults === undefined || (faults.loss === 0 && faults.doubles === 0 && faults.late === 0)) {
      return inner.send(storeId, lane, kind, body, urgency);
    }
    const again = (): void => {
      const kept = body.slice();
      const isAged = faults === this.#options.moveFaults && random.chance(AGED_CHANCE);
      const delayMs = random.unit() * (isAged ? AGED_MS_MAX : LATE_MS_MAX);
      timers.set(delayMs, () => inner.send(storeId, lane, kind, kept, urgency));
    };
    if (random.chance(faults.doubles)) again();
    if (random.chance(faults.loss)) return true;
    if (!random.chance(faults.late)) return inner.send(storeId, lane, kind, body, urgency);
    again();
    return true;
  }

  #faultsOf(kind: number): FrameFaults | undefined {
    if (consensus.has(kind)) return this.#options.faults;
    return ofMoves.has(kind) ? this.#options.moveFaults : undefined;
  }

  #observe(kind: number, body: Uint8Array): void {
    const { watch } = this.#options;
    if (kind === FrameKind.raft) {
      const from = new Reader(body);
      while (from.remaining > 0) {
        const { group, message } = readRaftMessage(from);
        watch.find(group)?.sends(message);
      }
    } else if (kind === FrameKind.beat) {
      for (const beat of readHeartbeats(body).beats) watch.find(beat.group)?.leads(beat.term);
    }
  }

  bind(handler: PeerHandler): void {
    this.#options.inner.bind(handler);
  }

  isUp(storeId: StoreId): boolean {
    return this.#options.inner.isUp(storeId);
  }

  receivedAtMs(storeId: StoreId): number | undefined {
    return this.#options.inner.receivedAtMs?.(storeId);
  }

  ping(storeId: StoreId): void {
    this.#options.inner.ping?.(storeId);
  }

  clusterOf(storeId: StoreId): string | undefined {
    return this.#options.inner.clusterOf(storeId);
  }

  expectsCluster(): boolean {
    return this.#options.inner.expectsCluster();
  }

  queuedBytes(storeId: StoreId, lane: Lane): number {
    return this.#options.inner.queuedBytes(storeId, lane);
  }

  want(storeIds: readonly StoreId[], all?: boolean): void {
    this.#options.inner.want(storeIds, all);
  }

  learn(storeId: StoreId, address: string, version: number): void {
    this.#options.inner.learn(storeId, address, version);
  }

  addressOf(storeId: StoreId): string | undefined {
    return this.#options.inner.addressOf(storeId);
  }

  knownStores(): readonly StoreId[] {
    return this.#options.inner.knownStores();
  }

  clockOffsetMs(storeId: StoreId): number | undefined {
    return this.#options.inner.clockOffsetMs(storeId);
  }

  clockErrorMs(storeId: StoreId): number | undefined {
    return this.#options.inner.clockErrorMs?.(storeId);
  }

  peers(): readonly PeerStatus[] {
    return this.#options.inner.peers();
  }
}
