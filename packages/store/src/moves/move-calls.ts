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
  type MoveEntry,
  type MoveReply,
  type MoveStepReply,
  MoveStepStatus,
} from '@flotilla/wire';
import { LeaderSearch } from '../calls/leader-search.ts';
import { PendingCalls } from '../calls/pending-calls.ts';
import type { CopyHandler } from './source/copy-handler.ts';
import type { StepHandler } from './step-handler.ts';

/** Timeouts before another store is tried. Reading a page takes a few ms; a step takes a commit. */
const COPY_TIMEOUT_MS = 1_000;
const STEP_TIMEOUT_MS = 1_500;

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

/**
 * Sends move requests to other groups. A copy request goes to the store that the caller chose; a step goes to
 * the group's leader. Requests to the local store bypass the network. Callbacks are never synchronous.
 */
export class MoveCalls {
  readonly #options: MoveCallsOptions;
  readonly #copyRequests: PendingCalls<MoveReply>;
  readonly #steps: PendingCalls<MoveStepReply>;
  readonly #leaders: LeaderSearch;

  constructor(options: MoveCallsOptions) {
    this.#options = options;
    this.#leaders = new LeaderSearch(options);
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
    this.#leaders.call<MoveStepReply>(group, {
      send: (storeId, settled) => this.#sendStep(storeId, group, step, settled),
      redirectOf: (reply) => (reply.fate === MoveStepStatus.notLeader ? reply.leader : undefined),
      done,
    });
  }

  /** Returns the group's last known leader. */
  leaderOf(group: GroupName): StoreId | undefined {
    return this.#leaders.leaderOf(group);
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

  #sendStep(storeId: StoreId, group: GroupRecord, step: MoveEntry, done: StepDone): void {
    const { storeId: own, timers, stepHandler, links } = this.#options;
    if (storeId === own) {
      timers.soon(() => stepHandler.handle(group, step, done));
      return;
    }
    const send = (id: number): boolean => {
      const { gid, incarnation } = group;
      const frame = encodeMoveStepRequest({ id, group: { gid, incarnation }, step });
      return links.send(storeId, Lane.consensus, FrameKind.moveStep, frame, 'normal');
    };
    this.#steps.open(storeId, STEP_TIMEOUT_MS, send, done);
  }
}
