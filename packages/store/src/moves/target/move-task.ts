import { backoffMs } from '@flotilla/base';
import {
  type CopyLimit,
  type FrozenState,
  type GroupRecord,
  MoveAnswer,
  type MoveEntry,
  type MoveOutcome,
  MoveStep,
  type MoveStepResult,
  MoveStepStatus,
} from '@flotilla/wire';
import type { DataReplica } from '../../node/data-replicas.ts';
import { BackOff } from '../backoff.ts';
import type { MoveContext } from '../context.ts';
import type { MoveCalls } from '../move-calls.ts';
import type { MoveOrder } from '../move-order.ts';
import { proposeStep } from '../step-proposal.ts';
import { ThrottleRequester } from '../throttle/throttle-requester.ts';
import type { CopyPosition } from './chunks.ts';
import { Copier } from './copier.ts';
import { MoveFacts } from './move-facts.ts';
import type { MoveLog } from './move-log.ts';
import { copyPositionOf, type MoveView, nextStep } from './next-step.ts';

/** A leader that has committed nothing for this long may have been deposed. */
const COMMIT_FRESH_MS = 1_000;
/** A move without progress for this long gives up its admission slot. */
const STALLED_MS = 3_000;

export interface MoveTaskOptions {
  readonly context: MoveContext;
  readonly calls: MoveCalls;
  readonly log: MoveLog;
  /** A freeze that was discovered while the move was queued. */
  readonly frozen: FrozenState | undefined;
  /** Schedules the task's next step asynchronously. */
  readonly wake: () => void;
}

/** The target's leader replica and the move's state in the current config. */
export interface TaskInputs {
  readonly replica: DataReplica;
  readonly source: GroupRecord;
  /** The move is paused or being cancelled, which suspends copying and freezing. */
  readonly isSuspended: boolean;
}

/**
 * Executes one move on the target's leader; `nextStep` makes the decisions. All state here is disposable,
 * because another leader can reconstruct it.
 */
export class MoveTask {
  readonly order: MoveOrder;
  readonly log: MoveLog;
  /** The task can do nothing more under the current config. */
  hasEnded = false;
  readonly #options: MoveTaskOptions;
  readonly #facts: MoveFacts;
  readonly #copier: Copier;
  readonly #throttle: ThrottleRequester;
  readonly #backOff = new BackOff();
  #inputs: TaskInputs;
  /** A step is in flight in either group. Only one is allowed at a time. */
  #isStepping = false;
  #committedAtMs: number = Number.NEGATIVE_INFINITY;
  #wasComplete: boolean;

  constructor(order: MoveOrder, inputs: TaskInputs, options: MoveTaskOptions) {
    const { context, calls, log, wake } = options;
    this.order = order;
    this.log = log;
    this.#options = options;
    this.#inputs = inputs;
    this.#facts = new MoveFacts(log, context.now());
    this.#throttle = new ThrottleRequester(calls);
    this.#copier = new Copier(order, {
      context,
      calls,
      wake,
      facts: this.#facts,
      propose: (chunk, done) => this.#propose(chunk.step, done, chunk.bytes),
    });
    const position = this.#position();
    this.#wasComplete = position?.isComplete === true;
    if (position?.isComplete === false) this.#copier.resume();
    log.begun(position !== undefined, context.now());
    if (options.frozen !== undefined) this.#facts.sourceFroze(options.frozen, context.now());
  }

  get isPastFreeze(): boolean {
    return this.#facts.isPastFreeze;
  }

  /** The size of the shard. Undefined until the source has reported it. */
  get shardBytes(): number | undefined {
    return this.#copier.shardBytes;
  }

  limit(): CopyLimit | undefined {
    return this.hasEnded ? undefined : this.#copier.limit();
  }

  isStalled(nowMs: number): boolean {
    return nowMs - this.#facts.progressAtMs > STALLED_MS;
  }

  /** Stops the task and ignores outstanding responses. */
  stop(): void {
    this.hasEnded = true;
    this.#copier.stop();
  }

  /** Takes the next possible step. Called after each response and applied entry, and on every tick. */
  step(inputs: TaskInputs): void {
    if (this.hasEnded) return;
    this.#inputs = inputs;
    this.#copier.withdraw();
    const next = nextStep(this.#view());
    switch (next.do) {
      case 'served':
        this.log.active(this.#facts.freezeSentAtMs, this.#now);
        this.stop();
        return;
      case 'stop':
        this.#end('target');
        return;
      case 'wait':
        this.log.problem = this.#copier.isIdle ? next.why : '';
        break;
      case 'begin-export':
        this.#beginExport();
        break;
      case 'begin-import':
        this.#beginImport(next.base);
        break;
      case 'page':
      case 'changes':
        this.#withPosition((position) => this.#copier.copy(next.do, inputs.source, position));
        break;
      case 'look':
        this.#pollFreeze();
        break;
      case 'prove':
        this.#proveLeadership();
        break;
      case 'freeze':
        this.#freeze(next.pos);
        break;
      case 'activate':
        this.#activate(next.facts);
    }
    this.#throttleWriters();
  }

  get #now(): number {
    return this.#options.context.now();
  }

  #position(): CopyPosition | undefined {
    return copyPositionOf(this.#inputs.replica.machine.shard(this.order.shard), this.order.moveId);
  }

  #withPosition(work: (position: CopyPosition) => void): void {
    const position = this.#position();
    if (position !== undefined) work(position);
  }

  #pollFreeze(): void {
    this.#withPosition((position) => this.#copier.pollFreeze(this.#inputs.source, position));
  }

  #view(): MoveView {
    const { replica, isSuspended } = this.#inputs;
    const shard = replica.machine.shard(this.order.shard);
    const isComplete = copyPositionOf(shard, this.order.moveId)?.isComplete === true;
    if (isComplete && !this.#wasComplete) this.log.copyComplete(this.#now);
    this.#wasComplete = isComplete;
    const { baseRevision, frozen, freezeSentAtMs, isSourceUnsure } = this.#facts;
    return {
      moveId: this.order.moveId,
      shard,
      isHeldBack: isSuspended,
      r0: baseRevision,
      frozen,
      isSourceUnsure,
      isFreezeInDoubt: freezeSentAtMs !== undefined,
      openBytes: this.#copier.openBytes,
      isCatchingUp: this.#copier.isCatchingUp,
      isClosingIn: this.#copier.isClosingIn,
      isImporting: !this.#copier.isIdle,
      holdsLease: this.#options.context.host.isSureToLead(replica),
      hasCommitted: this.#hasCommitted,
    };
  }

  get #hasCommitted(): boolean {
    const isFresh = this.#now - this.#committedAtMs < COMMIT_FRESH_MS;
    return isFresh && this.#options.context.failpoints?.take('proof-wanted') !== true;
  }

  #end(where: 'source' | 'target'): void {
    this.stop();
    this.log.closed(where);
  }

  /** Throttles writers that outpace the copy, until the freeze. */
  #throttleWriters(): void {
    const { rounds } = this.#copier;
    // A backlog that grows during a pause does not mean that writers are too fast.
    if (this.#inputs.isSuspended) rounds.restart();
    const { writeLimit } = rounds;
    if (writeLimit === undefined || this.#inputs.isSuspended || this.isPastFreeze) return;
    const isFirst = !this.#throttle.isOn;
    this.#throttle.renew(this.#inputs.source, this.order, writeLimit, this.#now);
    if (isFirst) this.log.throttled(writeLimit);
  }

  // Steps in the source

  #stepInSource(step: MoveEntry, done: (outcome: MoveOutcome) => void): boolean {
    if (this.#isStepping || !this.#backOff.isOver(this.#now)) return false;
    this.#isStepping = true;
    this.#options.calls.step(this.#inputs.source, step, (reply) => {
      this.#isStepping = false;
      if (reply === undefined) this.log.problem = `group ${this.order.source} has no reachable leader`;
      this.#onStepReply(reply, done);
      this.#options.wake();
    });
    return true;
  }

  #onStepReply(reply: MoveStepResult | undefined, done: (outcome: MoveOutcome) => void): void {
    if (reply?.status !== MoveStepStatus.answered) {
      this.#backOff.failed(this.#now);
      return;
    }
    const { failures } = this.#backOff;
    if (!this.hasEnded) done(reply.outcome);
    // `done` may have recorded a refusal, in which case the backoff stays.
    if (this.#backOff.failures === failures) this.#backOff.reset();
  }

  #beginExport(): void {
    const { moveId, shard, epoch } = this.order;
    this.#stepInSource({ step: MoveStep.beginExport, moveId, shard, epoch }, (outcome) => {
      this.#facts.isSourceUnsure = false;
      if (outcome.answer === MoveAnswer.opened) {
        this.#facts.opened(outcome.r0, this.#now);
      } else if (outcome.answer === MoveAnswer.frozen) {
        this.#facts.opened(outcome.r0, this.#now);
        this.#facts.sourceFroze(outcome.facts, this.#now);
      } else {
        this.#refused(outcome.answer);
      }
    });
  }

  #freeze(pos: number): void {
    const { moveId, shard, epoch, target } = this.order;
    const sentAtMs = this.#now;
    const step = { step: MoveStep.freeze, moveId, shard, epoch, pos, target } as const;
    const isSent = this.#stepInSource(step, (outcome) => {
      if (outcome.answer === MoveAnswer.frozen) {
        this.#facts.opened(outcome.r0, this.#now);
        this.#facts.sourceFroze(outcome.facts, this.#now);
        this.#importFinalDelta(outcome.delta, outcome.facts);
        return;
      }
      this.#facts.freezeSentAtMs = undefined;
      if (outcome.answer === MoveAnswer.notYet) {
        this.#copier.onFreezeRefused(this.#inputs.source, outcome.openBytes);
        this.#facts.opened(outcome.r0, this.#now);
      } else if (outcome.answer === MoveAnswer.busy) {
        this.#backOff.failed(this.#now);
        // A backlog that grows while the move waits does not mean that writers are too fast.
        this.#copier.rounds.restart();
        this.log.problem = 'a backup has not copied the shard yet';
      } else {
        this.#refused(outcome.answer);
      }
    });
    if (isSent) this.#facts.freezeSentAtMs ??= sentAtMs;
    // The source may have frozen and then lost quorum. Any replica that applied the freeze can finish the
    // copy.
    else if (!this.#isStepping && this.#facts.freezeSentAtMs !== undefined) this.#pollFreeze();
  }

  #refused(answer: MoveAnswer): void {
    if (answer === MoveAnswer.closed) {
      this.#end('source');
      return;
    }
    // The source is behind or ahead of the config that started this move. A retry or a newer config resolves
    // it.
    this.#backOff.failed(this.#now);
    this.#facts.isSourceUnsure = true;
    this.log.problem = `group ${this.order.source} refused to export the shard`;
  }

  // Steps in the target

  #propose(step: MoveEntry, done: (reply: MoveStepResult) => void, chunkBytes?: number): void {
    const { context, wake } = this.#options;
    const settled = (reply: MoveStepResult): void => {
      if (reply.status === MoveStepStatus.answered) this.#committedAtMs = this.#now;
      if (reply.status === MoveStepStatus.overloaded)
        this.log.problem = `group ${this.order.target} is overloaded`;
      done(reply);
      wake();
    };
    // A full disk rejects new data, except to finish a shard that is frozen and therefore unavailable.
    const isAllowedOnFullDisk = step.step === MoveStep.activate || this.isPastFreeze;
    const onApplied = (ms: number): void => context.host.background.recordApply('move', chunkBytes ?? 0, ms);
    const timing = chunkBytes === undefined ? undefined : { now: context.now, onApplied };
    proposeStep(context, this.#inputs.replica, step, settled, { isAllowedOnFullDisk, timing });
  }

  #stepInTarget(step: MoveEntry, done: (outcome: MoveOutcome) => void): void {
    if (this.#isStepping || !this.#backOff.isOver(this.#now)) return;
    this.#isStepping = true;
    this.#propose(step, (reply) => {
      this.#isStepping = false;
      this.#onStepReply(reply, done);
    });
  }

  #importStep(base: number): MoveEntry {
    const { moveId, shard, epoch } = this.order;
    const { gid: sourceGid, incarnation: sourceIncarnation } = this.#inputs.source;
    return { step: MoveStep.beginImport, moveId, shard, epoch, sourceGid, sourceIncarnation, base };
  }

  #beginImport(base: number): void {
    const wasCopying = this.#position() !== undefined;
    this.#stepInTarget(this.#importStep(base), () => {
      if (this.#position()?.pos !== base) {
        this.#backOff.failed(this.#now);
        return;
      }
      this.#facts.progressed(this.#now);
      if (wasCopying) this.log.restarted('the source trimmed changes that had not been copied', base);
      else if (this.log.mismatches > 0) this.log.restarted('the digest did not match', base);
      // From the third attempt on, throttle writers from the first page. The measured rate alone may be zero
      // after a pause.
      const rate = Math.max(this.#options.context.host.background.rateOf('move'), this.log.rate(this.#now));
      if (this.log.restarts >= 2) this.#copier.rounds.throttleWriters(rate);
      this.#copier.reset();
    });
  }

  /** Proposes a step that is a no-op in every state, to prove that this leader can still commit. */
  #proveLeadership(): void {
    this.#stepInTarget(this.#importStep(0), () => {});
  }

  #activate(facts: FrozenState): void {
    const { moveId, shard } = this.order;
    const { revision, digests, time } = facts;
    this.#stepInTarget({ step: MoveStep.activate, moveId, shard, revision, digests, time }, (outcome) => {
      if (outcome.answer !== MoveAnswer.digest) return;
      this.log.digestMismatch();
      // One mismatch may be corruption in transit. Repeated mismatches indicate a persistent fault, so back
      // off.
      if (this.log.mismatches === 1) return;
      this.#backOff.failed(this.#now, backoffMs(this.log.mismatches - 1, 500, 60_000));
      this.#refreshDigests();
    });
  }

  /**
   * Refreshes the digests from the source's leader, in case a follower reported wrong ones. The move does not
   * wait for this, because the source may have no leader.
   */
  #refreshDigests(): void {
    const { moveId, shard, epoch } = this.order;
    this.#options.calls.step(
      this.#inputs.source,
      { step: MoveStep.beginExport, moveId, shard, epoch },
      (reply) => {
        if (reply?.status !== MoveStepStatus.answered || reply.outcome.answer !== MoveAnswer.frozen) return;
        this.#facts.frozen = reply.outcome.facts;
      },
    );
  }

  /**
   * Proposes the freeze response's final delta and the activation together, so that they share one commit.
   */
  #importFinalDelta(delta: Uint8Array, facts: FrozenState): void {
    const position = this.#position();
    if (position === undefined || !position.isComplete) return;
    if (this.#options.context.failpoints?.take('last-changes-asked-for') === true) return;
    const isAll = delta.length === 0 && position.pos === facts.revision;
    if (isAll || this.#copier.take(this.#inputs.source, delta, position)) this.#activate(facts);
  }
}
