import { assert } from '@flotilla/base';
import { MoveAnswer, type MoveStepResult, MoveStepStatus } from '@flotilla/wire';
import { type Chunk, type CopyPosition, samePosition } from './chunks.ts';

/**
 * The pages and deltas that are proposed to the target, in apply order. The next one starts where the last ends, so
 * reading, committing and applying overlap. When a chunk fails, the pipeline drains and the copy continues from the
 * applied state.
 */
export class CopyPipeline {
  readonly #inFlight: Chunk[] = [];
  /** A chunk failed, so the chunks after it no longer match the applied state. */
  #isBroken = false;

  get length(): number {
    return this.#inFlight.length;
  }

  get isBroken(): boolean {
    return this.#isBroken;
  }

  /** Returns where the next chunk starts, or undefined while the pipeline drains after a failure. */
  end(applied: CopyPosition): CopyPosition | undefined {
    if (this.#isBroken) return undefined;
    return this.#inFlight.at(-1)?.after ?? applied;
  }

  /** Adds a chunk that starts at the end of the pipeline. */
  add(chunk: Chunk): void {
    assert(!this.#isBroken, 'nothing is proposed while the pipeline drains');
    this.#inFlight.push(chunk);
  }

  /** Records a chunk's outcome. Returns true if it was applied and the copy reached the expected position. */
  settled(chunk: Chunk, reply: MoveStepResult): boolean {
    const at = this.#inFlight.indexOf(chunk);
    assert(at >= 0, 'a chunk is settled once');
    this.#inFlight.splice(at, 1);
    const isDone = reply.status === MoveStepStatus.answered && hasArrived(reply.outcome, chunk.after);
    if (!isDone) this.#isBroken = true;
    if (this.#inFlight.length === 0) this.#isBroken = false;
    return isDone;
  }

  /** Invalidates all earlier chunks when the copy restarts. */
  reset(): void {
    this.#isBroken = this.#inFlight.length > 0;
  }
}

function hasArrived(
  outcome: Extract<MoveStepResult, { status: typeof MoveStepStatus.answered }>['outcome'],
  place: CopyPosition,
): boolean {
  return outcome.answer === MoveAnswer.staged && samePosition(outcome, place);
}
