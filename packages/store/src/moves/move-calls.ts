import type { GroupName, StoreId } from '@flotilla/base';
import type { Host } from '@flotilla/host';
import { Lane, type PeerLinks, type Random, type Timers } from '@flotilla/ports';
import {
  type CopyRequestBody,
  decodeMoveReply,
  decodeMoveStepReply,
  encodeCopyRequest,
  encodeMoveStepRequest,
  FrameKind,
  type GroupRecord,
  limits,
  type MoveEntry,
  type MoveReply,
  type MoveStepReply,
  MoveStepStatus,
} from '@flotilla/wire';
import { PendingCalls } from './pending-calls.ts';
import type { CopyHandler } from './source/copy-handler.ts';
import type { StepHandler } from './step-handler.ts';

/** Timeouts before another store is tried. Reading a page takes a few ms; a step takes a commit. */
const COPY_TIMEOUT_MS = 1_000;
const STEP_TIMEOUT_MS = 1_500;
/** Attempts beyond one per replica, to allow for stale leader hints. */
const EXTRA_HOPS = 2;

export interface MoveCallsOptions {
  readonly storeId: StoreId;
  readonly host: Host;
  readonly links: PeerLinks;
  readonly timers: Timers;
  readonly random: Random;
  readonly copyHandler: CopyHandler;
  readonly stepHandler: StepHandler;
}

/** The reply is undefined if no leader was found or none responded. The step may still have been applied. */
export type StepDone = (reply: MoveStepReply | undefined) => void;

interface StepCall {
  readonly group: GroupRecord;
  readonly step: MoveEntry;
  readonly done: StepDone;
  hopsLeft: number;
  /** Round-robin index into the replicas, used while the leader is unknown. */
  nextIndex: number;
}

/**
 * Sends move requests to other groups. A copy request goes to the store that the caller chose; a step goes to
 * the group's leader. Requests to the local store bypass the network. Callbacks are never synchronous.
 */
export class MoveCalls {
  readonly #options: MoveCallsOptions;
  readonly #copyRequests: PendingCalls<MoveReply>;
  readonly #steps: PendingCalls<MoveStepReply>;
  /** Last known leader by gid. Only a hint, which responses correct. */
  readonly #leaders = new Map<number, StoreId>();

  constructor(options: MoveCallsOptions) {
    this.#options = options;
    this.#copyRequests = new PendingCalls(options.timers, options.random.fork('questions'));
    this.#steps = new PendingCalls(options.timers, options.random.fork('steps'));
  }

  /** Sends a copy request. The reply is undefined if the store did not respond. */
  ask(
    storeId: StoreId,
    group: GroupName,
    question: CopyRequestBody,
    done: (reply: MoveReply | undefined) => void,
  ): void {
    const { storeId: own, links, timers, copyHandler } = this.#options;
    if (storeId === own) {
      timers.soon(() => copyHandler.handle(group, question, done));
      return;
    }
    const send = (id: number): boolean => {
      const frame = encodeCopyRequest({ id, group, question });
      return links.send(storeId, Lane.bulk, FrameKind.moveAsk, frame, 'normal');
    };
    this.#copyRequests.open(storeId, COPY_TIMEOUT_MS, send, done);
  }

  /** Finds the group's leader and sends it a step. */
  step(group: GroupRecord, step: MoveEntry, done: StepDone): void {
    const nextIndex = Math.max(
      0,
      group.replicas.findIndex((place) => place.storeId === this.leaderOf(group)),
    );
    this.#hop({ group, step, done, hopsLeft: group.replicas.length + EXTRA_HOPS, nextIndex });
  }

  /** Returns the group's last known leader. */
  leaderOf(group: GroupName): StoreId | undefined {
    const replica = this.#options.host.replica(group.gid);
    const own = replica?.group.incarnation === group.incarnation ? replica.leaderStore() : undefined;
    return own ?? this.#leaders.get(group.gid);
  }

  onReply(from: StoreId, body: Uint8Array): void {
    const { id, reply } = decodeMoveReply(body);
    this.#copyRequests.settle(from, id, reply);
  }

  onStepReply(from: StoreId, body: Uint8Array): void {
    const { id, reply } = decodeMoveStepReply(body);
    this.#steps.settle(from, id, reply);
  }

  peerDown(storeId: StoreId): void {
    this.#copyRequests.peerDown(storeId);
    this.#steps.peerDown(storeId);
  }

  #hop(call: StepCall): void {
    const { storeId: own, timers, stepHandler } = this.#options;
    const storeId = this.#nextStore(call);
    if (storeId === undefined) {
      timers.soon(() => call.done(undefined));
      return;
    }
    call.hopsLeft--;
    const settled = (reply: MoveStepReply | undefined): void => this.#onHopReply(call, storeId, reply);
    if (storeId === own) {
      timers.soon(() => stepHandler.handle(call.group, call.step, settled));
      return;
    }
    const send = (id: number): boolean => {
      const { gid, incarnation } = call.group;
      const frame = encodeMoveStepRequest({ id, group: { gid, incarnation }, step: call.step });
      return this.#options.links.send(storeId, Lane.consensus, FrameKind.moveStep, frame, 'normal');
    };
    this.#steps.open(storeId, STEP_TIMEOUT_MS, send, settled);
  }

  /** Returns the next reachable store in round-robin order. */
  #nextStore(call: StepCall): StoreId | undefined {
    const { replicas } = call.group;
    const { storeId: own, links } = this.#options;
    if (call.hopsLeft <= 0) return undefined;
    for (let tried = 0; tried < replicas.length; tried++) {
      const place = replicas[call.nextIndex % replicas.length];
      call.nextIndex++;
      if (place !== undefined && (place.storeId === own || links.isUp(place.storeId))) return place.storeId;
    }
    return undefined;
  }

  #onHopReply(call: StepCall, storeId: StoreId, reply: MoveStepReply | undefined): void {
    if (reply === undefined || reply.fate === MoveStepStatus.notLeader) {
      const hint = reply?.leader ?? '';
      const at = call.group.replicas.findIndex((place) => place.storeId === hint);
      if (at >= 0 && hint !== storeId) call.nextIndex = at;
      if (this.#leaders.get(call.group.gid) === storeId) this.#leaders.delete(call.group.gid);
      this.#hop(call);
      return;
    }
    // Bounds the cache. No hint is more valuable than another, so all are dropped.
    if (this.#leaders.size >= limits.groupsMax) this.#leaders.clear();
    this.#leaders.set(call.group.gid, storeId);
    call.done(reply);
  }
}
