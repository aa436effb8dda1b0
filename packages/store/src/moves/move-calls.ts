import { DecodeError, type GroupName, type StoreId } from '@flotilla/base';
import { moveEntry } from '@flotilla/kv';
import { Lane, type Random } from '@flotilla/ports';
import {
  type CopyRequest,
  type CopyRequestBody,
  decodeCopyRequest,
  decodeMoveReply,
  decodeMoveStepRequest,
  decodeMoveStepResult,
  encodeCopyRequest,
  encodeMoveReply,
  encodeMoveStepRequest,
  encodeMoveStepResult,
  FrameKind,
  type GroupRecord,
  type MoveEntry,
  type MoveReply,
  MoveStep,
  type MoveStepRequest,
  type MoveStepResult,
  MoveStepStatus,
} from '@flotilla/wire';
import { PeerCall, type PeerCallContext, type PeerMethod, type ReplyCallback } from '../calls/peer-call.ts';
import type { ProposalContext } from '../calls/propose.ts';
import { type ProposalMethod, RemoteProposer } from '../calls/remote-proposer.ts';
import type { CopyHandler } from './source/copy-handler.ts';
import { stepReplyOf } from './step-proposal.ts';

/** Before another store is tried. Reading a page takes a few ms. */
const COPY_TIMEOUT_MS = 1_000;

const copyMethod: PeerMethod<Omit<CopyRequest, 'id'>, MoveReply> = {
  lane: Lane.bulk,
  requestKind: FrameKind.moveAsk,
  replyKind: FrameKind.moveReply,
  encodeRequest: encodeCopyRequest,
  decodeRequest: decodeCopyRequest,
  encodeReply: encodeMoveReply,
  decodeReply: decodeMoveReply,
};

/** Steps that may be requested from outside the group. Only the group's own leader initiates the others. */
const remoteSteps: ReadonlySet<MoveStep> = new Set([
  MoveStep.beginExport,
  MoveStep.trimExport,
  MoveStep.freeze,
  MoveStep.cancel,
  MoveStep.abort,
]);

const stepMethod: ProposalMethod<Omit<MoveStepRequest, 'id'>, MoveStepResult> = {
  lane: Lane.consensus,
  requestKind: FrameKind.moveStep,
  replyKind: FrameKind.moveStepReply,
  encodeRequest: encodeMoveStepRequest,
  decodeRequest: (body) => {
    const request = decodeMoveStepRequest(body);
    const { step } = request.step;
    if (remoteSteps.has(step)) return request;
    throw new DecodeError(`move step ${step} cannot be requested by another store`, { step });
  },
  encodeReply: encodeMoveStepResult,
  decodeReply: decodeMoveStepResult,
  timeoutMs: 1_500,
  entryOf: ({ step }) => moveEntry(step, 0),
  replyOf: stepReplyOf,
  notLeader: (leader) => ({ status: MoveStepStatus.notLeader, leader }),
  redirectOf: (reply) => (reply.status === MoveStepStatus.notLeader ? reply.leader : undefined),
  overloaded: { status: MoveStepStatus.overloaded, retryAfterMs: 50 },
  overloadFailpoint: 'step-refused',
};

/** Sends move requests to other groups, and serves those of other stores. Callbacks are never synchronous. */
export class MoveCalls {
  readonly #copies: PeerCall<Omit<CopyRequest, 'id'>, MoveReply>;
  readonly #steps: RemoteProposer<Omit<MoveStepRequest, 'id'>, MoveStepResult>;

  constructor(context: PeerCallContext & ProposalContext, random: Random, copyHandler: CopyHandler) {
    this.#copies = new PeerCall(context, random.fork('questions'), copyMethod, (request, respond, from) =>
      copyHandler.handle(from, request.group, request.question, respond),
    );
    this.#steps = new RemoteProposer(context, random.fork('steps'), stepMethod);
  }

  /** Unsettled steps that this store has proposed for its callers. */
  get openSteps(): number {
    return this.#steps.open;
  }

  /** Sends a copy request to the store that the caller chose. `slowMs` extends its timeout. */
  ask(
    storeId: StoreId,
    group: GroupName,
    request: CopyRequestBody,
    done: ReplyCallback<MoveReply>,
    slowMs = 0,
  ): void {
    this.#copies.call(storeId, { group, question: request }, COPY_TIMEOUT_MS + slowMs, done);
  }

  /** Finds the group's leader and sends it a step. */
  step(group: GroupRecord, step: MoveEntry, done: ReplyCallback<MoveStepResult>): void {
    this.#steps.propose({ group, step }, done);
  }

  /** Returns the group's last known leader. */
  leaderOf(group: GroupName): StoreId | undefined {
    return this.#steps.leaders.leaderOf(group);
  }

  onFrame(from: StoreId, kind: number, body: Uint8Array): boolean {
    return this.#copies.onFrame(from, kind, body) || this.#steps.peerCall.onFrame(from, kind, body);
  }

  peerDown(storeId: StoreId): void {
    this.#copies.peerDown(storeId);
    this.#steps.peerCall.peerDown(storeId);
  }
}
