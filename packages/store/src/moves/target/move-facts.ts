import type { FrozenState } from '@flotilla/wire';
import type { MoveLog } from './move-log.ts';

/**
 * What a driver has learned from the source, beyond the target's applied state. These are facts about the
 * source's log, so they do not go stale and a later driver can learn them again.
 */
export class MoveFacts {
  readonly log: MoveLog;
  baseRevision: number | undefined;
  frozen: FrozenState | undefined;
  /** When the first freeze that may have been applied was sent. */
  freezeSentAtMs: number | undefined;
  /** The source's leader did not recognize the export, so a step must confirm that it is open. */
  isSourceUnsure = false;
  /** When the move last made progress. */
  progressAtMs: number;

  constructor(log: MoveLog, nowMs: number) {
    this.log = log;
    this.progressAtMs = nowMs;
  }

  /** Whether the source may be frozen. No pause, limit or other move may then delay this move. */
  get isPastFreeze(): boolean {
    return this.frozen !== undefined || this.freezeSentAtMs !== undefined;
  }

  progressed(nowMs: number): void {
    this.progressAtMs = nowMs;
    this.log.problem = '';
  }

  /** Records where the source's change index starts. Trimming only moves that revision forward. */
  opened(baseRevision: number, nowMs: number): void {
    this.baseRevision = Math.max(baseRevision, this.baseRevision ?? 0);
    this.progressed(nowMs);
  }

  sourceFroze(facts: FrozenState, nowMs: number): void {
    if (this.frozen === undefined) this.log.frozen(facts.revision);
    this.frozen = facts;
    this.progressed(nowMs);
  }
}
