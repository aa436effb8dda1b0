import { assert } from '@flotilla/base';
import { type Failpoints, noFailpoints } from '@flotilla/ports';
import { MoveAnswer, MoveStep, type MoveStepResult, MoveStepStatus } from '@flotilla/wire';
import { UNPACED_CHUNKS } from '../throttle/copy-rate-limiter.ts';
import { type Chunk, type CopyPosition, samePosition } from './chunks.ts';

/** The pipeline's byte limit is its chunk limit times this. */
const BYTES_PER_CHUNK = 262_144;

/**
 * The pages and deltas that are proposed to the target or queued for it, in apply order. The next request
 * starts where the last chunk ends, so reading, committing and applying overlap. When a chunk fails, the
 * pipeline drains and the copy continues from the applied state.
 */
export class CopyPipeline {
  readonly #chunksMax: () => number;
  readonly #failpoints: Failpoints;
  readonly #inFlight: Chunk[] = [];
  #bytes = 0;
  #queued: Chunk[] = [];
  /** A chunk failed, so the chunks after it no longer match the applied state. */
  #isBroken = false;

  /**
   * `chunksMax` limits chunks that are proposed but not applied. The same number may be read ahead, because
   * chunks that commit together free their slots together.
   */
  constructor(chunksMax: () => number, failpoints: Failpoints = noFailpoints) {
    this.#chunksMax = chunksMax;
    this.#failpoints = failpoints;
  }

  get isIdle(): boolean {
    return this.#inFlight.length === 0 && this.#queued.length === 0;
  }

  get isBroken(): boolean {
    return this.#isBroken;
  }

  /** Returns where the next request starts, or undefined while the pipeline drains after a failure. */
  end(applied: CopyPosition): CopyPosition | undefined {
    if (this.#isBroken) return undefined;
    return this.#queued.at(-1)?.after ?? this.#inFlight.at(-1)?.after ?? applied;
  }

  /** Whether another request may be sent. */
  get hasCapacity(): boolean {
    // Queue at most one delta: changes coalesce, so reading them later transfers less.
    const arePages = this.#queued.every(({ step }) => step.step === MoveStep.importChunk);
    const queuedBytes = this.#queued.reduce((sum, { bytes }) => sum + bytes, 0);
    const hasCapacity = this.#queued.length < this.#chunksMax() && queuedBytes < this.#bytesMax;
    return !this.#isBroken && arePages && hasCapacity;
  }

  /** Queues a chunk that starts at the end of the pipeline. */
  enqueue(chunk: Chunk): void {
    assert(this.#queued.length < UNPACED_CHUNKS, 'a chunk is requested only when the pipeline has capacity');
    if (!this.#isBroken) this.#queued.push(chunk);
  }

  /** Returns the next queued chunk if there is capacity to propose it. */
  dequeue(): Chunk | undefined {
    const [chunk] = this.#queued;
    if (chunk === undefined || (this.#inFlight.length > 0 && !this.#fits(chunk.bytes))) return undefined;
    this.#queued.shift();
    this.#inFlight.push(chunk);
    this.#bytes += chunk.bytes;
    return chunk;
  }

  /** Records a chunk's outcome. Returns true if it was applied and the copy reached the expected position. */
  settled(chunk: Chunk, reply: MoveStepResult): boolean {
    const at = this.#inFlight.indexOf(chunk);
    assert(at >= 0, 'a chunk is settled once');
    this.#inFlight.splice(at, 1);
    this.#bytes -= chunk.bytes;
    const isDone = reply.status === MoveStepStatus.answered && hasArrived(reply.outcome, chunk.after);
    if (!isDone) this.#isBroken = true;
    if (this.#isBroken) this.#queued = [];
    if (this.#inFlight.length === 0) this.#isBroken = false;
    return isDone;
  }

  /** Invalidates all earlier chunks when the copy restarts. */
  reset(): void {
    this.#queued = [];
    this.#isBroken = this.#inFlight.length > 0;
  }

  #fits(bytes: number): boolean {
    if (this.#failpoints.take('copy-line-of-one')) return false;
    return this.#inFlight.length < this.#chunksMax() && this.#bytes + bytes <= this.#bytesMax;
  }

  get #bytesMax(): number {
    return this.#chunksMax() * BYTES_PER_CHUNK;
  }
}

function hasArrived(
  outcome: Extract<MoveStepResult, { status: typeof MoveStepStatus.answered }>['outcome'],
  place: CopyPosition,
): boolean {
  return outcome.answer === MoveAnswer.staged && samePosition(outcome, place);
}
