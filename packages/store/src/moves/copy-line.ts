import { assert } from '@flotilla/base';
import { neverRare, type RareBranches } from '@flotilla/ports';
import { MoveAnswer, MoveStep, type MoveStepReply, StepFate } from '@flotilla/wire';
import { UNPACED_PIECES } from './copy-pace.ts';
import { type Piece, type Place, samePlace } from './pieces.ts';

/** A line of so many pieces holds so many times this. */
const BYTES_PER_PIECE = 262_144;

/**
 * What is on its way into the target's log: pages and deltas in the order in which they will be applied, and
 * those that wait for room. The next question starts where the last of them ends, so that reading, committing
 * and applying go on side by side. Wherever one of them did not do what it was meant to, the rest is let run
 * out, and the copy goes on from what is applied.
 */
export class CopyLine {
  readonly #piecesMax: () => number;
  readonly #rare: RareBranches;
  readonly #flights: Piece[] = [];
  #bytes = 0;
  #held: Piece[] = [];
  /** Pieces behind one that failed fit no more. */
  #isBroken = false;

  /** `piecesMax`: proposed and not applied. As much may be read ahead: what was committed together makes room together. */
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

  /** Where the next question starts; undefined while that is not known. */
  end(applied: Place): Place | undefined {
    if (this.#isBroken) return undefined;
    return this.#held.at(-1)?.after ?? this.#flights.at(-1)?.after ?? applied;
  }

  /** True if one more question may be asked. */
  get hasRoom(): boolean {
    // Changes are the fewer the later they are read, so no more than one delta waits.
    const arePages = this.#held.every(({ step }) => step.step === MoveStep.importChunk);
    const heldBytes = this.#held.reduce((sum, { bytes }) => sum + bytes, 0);
    const hasRoom = this.#held.length < this.#piecesMax() && heldBytes < this.#bytesMax;
    return !this.#isBroken && arePages && hasRoom;
  }

  /** A piece arrived that starts at the end of the line. */
  hold(piece: Piece): void {
    assert(this.#held.length < UNPACED_PIECES, 'nothing is asked for without room');
    if (!this.#isBroken) this.#held.push(piece);
  }

  /** The piece to propose now, if one waits and there is room for it. */
  takeHeld(): Piece | undefined {
    const [piece] = this.#held;
    if (piece === undefined || (this.#flights.length > 0 && !this.#fits(piece.bytes))) return undefined;
    this.#held.shift();
    this.#flights.push(piece);
    this.#bytes += piece.bytes;
    return piece;
  }

  /** What became of a piece. Returns true if it was applied and the copy stands where it should. */
  settled(piece: Piece, reply: MoveStepReply): boolean {
    const at = this.#flights.indexOf(piece);
    assert(at >= 0, 'a piece is settled once');
    this.#flights.splice(at, 1);
    this.#bytes -= piece.bytes;
    const isDone = reply.fate === StepFate.answered && hasArrived(reply.outcome, piece.after);
    if (!isDone) this.#isBroken = true;
    if (this.#isBroken) this.#held = [];
    if (this.#flights.length === 0) this.#isBroken = false;
    return isDone;
  }

  /** The copy begins again: nothing that was asked for before fits any more. */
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
