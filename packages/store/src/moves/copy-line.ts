import { assert } from '@flotilla/base';
import { neverRare, type RareBranches } from '@flotilla/ports';
import { MoveAnswer, MoveStep, type MoveStepReply, StepFate } from '@flotilla/wire';
import { UNPACED_PIECES } from './copy-pace.ts';
import { type Piece, type Place, samePlace } from './pieces.ts';

/** The pipeline's byte limit is its chunk limit times this. */
const BYTES_PER_PIECE = 262_144;

/**
 * The pages and deltas that are proposed to the target or queued for it, in apply order. The next request
 * starts where the last chunk ends, so reading, committing and applying overlap. When a chunk fails, the
 * pipeline drains and the copy continues from the applied state.
 */
export class CopyLine {
  readonly #piecesMax: () => number;
  readonly #rare: RareBranches;
  readonly #flights: Piece[] = [];
  #bytes = 0;
  #held: Piece[] = [];
  /** A chunk failed, so the chunks after it no longer match the applied state. */
  #isBroken = false;

  /**
   * `piecesMax` limits chunks that are proposed but not applied. The same number may be read ahead, because
   * chunks that commit together free their slots together.
   */
  constructor(piecesMax: () => number, rare: RareBranches = neverRare) {
    this.#piecesMax = piecesMax;
    this.#rare = rare;
  }

  get isIdle(): boolean {
    return this.#flights.length === 0 && this.#held.length === 0;
  }

  get isBroken(): boolean {
    return this.#isBroken;
  }

  /** Returns where the next request starts, or undefined while the pipeline drains after a failure. */
  end(applied: Place): Place | undefined {
    if (this.#isBroken) return undefined;
    return this.#held.at(-1)?.after ?? this.#flights.at(-1)?.after ?? applied;
  }

  /** Whether another request may be sent. */
  get hasRoom(): boolean {
    // Queue at most one delta: changes coalesce, so reading them later transfers less.
    const arePages = this.#held.every(({ step }) => step.step === MoveStep.importChunk);
    const heldBytes = this.#held.reduce((sum, { bytes }) => sum + bytes, 0);
    const hasRoom = this.#held.length < this.#piecesMax() && heldBytes < this.#bytesMax;
    return !this.#isBroken && arePages && hasRoom;
  }

  /** Queues a chunk that starts at the end of the pipeline. */
  hold(piece: Piece): void {
    assert(this.#held.length < UNPACED_PIECES, 'a chunk is requested only when the pipeline has capacity');
    if (!this.#isBroken) this.#held.push(piece);
  }

  /** Returns the next queued chunk if there is capacity to propose it. */
  takeHeld(): Piece | undefined {
    const [piece] = this.#held;
    if (piece === undefined || (this.#flights.length > 0 && !this.#fits(piece.bytes))) return undefined;
    this.#held.shift();
    this.#flights.push(piece);
    this.#bytes += piece.bytes;
    return piece;
  }

  /** Records a chunk's outcome. Returns true if it was applied and the copy reached the expected position. */
  settled(piece: Piece, reply: MoveStepReply): boolean {
    const at = this.#flights.indexOf(piece);
    assert(at >= 0, 'a chunk is settled once');
    this.#flights.splice(at, 1);
    this.#bytes -= piece.bytes;
    const isDone = reply.fate === StepFate.answered && hasArrived(reply.outcome, piece.after);
    if (!isDone) this.#isBroken = true;
    if (this.#isBroken) this.#held = [];
    if (this.#flights.length === 0) this.#isBroken = false;
    return isDone;
  }

  /** Invalidates all earlier chunks when the copy restarts. */
  reset(): void {
    this.#held = [];
    this.#isBroken = this.#flights.length > 0;
  }

  #fits(bytes: number): boolean {
    if (this.#rare.take('copy-line-of-one')) return false;
    return this.#flights.length < this.#piecesMax() && this.#bytes + bytes <= this.#bytesMax;
  }

  get #bytesMax(): number {
    return this.#piecesMax() * BYTES_PER_PIECE;
  }
}

function hasArrived(
  outcome: Extract<MoveStepReply, { fate: typeof StepFate.answered }>['outcome'],
  place: Place,
): boolean {
  return outcome.answer === MoveAnswer.staged && samePlace(outcome, place);
}
