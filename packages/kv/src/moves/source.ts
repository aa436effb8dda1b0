import { EMPTY_BYTES } from '@flotilla/base';
import {
  type BeginExport,
  type Cancel,
  type CopyRequestBody,
  CopyRequestKind,
  type Forget,
  type Freeze,
  type FrozenState,
  MoveAnswer,
  type MoveOutcome,
  type MoveReply,
  MoveReplyStatus,
  type TrimExport,
} from '@flotilla/wire';
import { type OpenExport, type Shard, ShardState } from '../shards/shard.ts';
import { localBytesOf } from '../shards/shard-status.ts';
import type { ChangeIndex } from './change-index.ts';
import type { CopyReader } from './copy-reader.ts';

/**
 * Move steps in the source group. The source serves the shard normally until it applies `Freeze`, and then
 * only retains the copy until the target has it. The first `Freeze` or `Cancel` applied closes the move here.
 *
 * Steps may be delayed, duplicated or reordered. A step that does not match the state has no effect.
 */
export class MoveSource {
  readonly #index: ChangeIndex;
  readonly #reader: CopyReader;

  constructor(index: ChangeIndex, reader: CopyReader) {
    this.#index = index;
    this.#reader = reader;
  }

  beginExport(shard: Shard, step: BeginExport, index: number): MoveOutcome {
    const { moveId } = step;
    const open = exportOf(shard, moveId);
    if (open !== undefined) {
      return shard.state === ShardState.frozen
        ? frozen(shard, open, EMPTY_BYTES)
        : { answer: MoveAnswer.opened, r0: open.baseRevision };
    }
    const isNewer = shard.openExport === undefined || shard.openExport.moveId < moveId;
    if (!canExport(shard, moveId, step.epoch) || !isNewer) return exportRejected(shard, moveId);
    shard.beginExport(moveId, index);
    return { answer: MoveAnswer.opened, r0: shard.revision };
  }

  trimExport(shard: Shard, step: TrimExport): MoveOutcome {
    const open = exportOf(shard, step.moveId);
    if (shard.state !== ShardState.serving || open === undefined) return exportRejected(shard, step.moveId);
    if (open.baseRevision < step.to && step.to <= shard.revision) {
      this.#index.trim(open, step.to);
      shard.dirty = true;
    }
    return { answer: MoveAnswer.trimmed, r0: open.baseRevision };
  }

  /**
   * Applies a `Freeze` entry. `time` is the shard's log time at this entry. The final delta is built only if a
   * caller awaits the outcome.
   */
  freeze(shard: Shard, step: Freeze, time: number, needsOutcome: boolean): MoveOutcome {
    const { moveId, pos } = step;
    const open = exportOf(shard, moveId);
    if (open === undefined) return exportRejected(shard, moveId);
    if (shard.state === ShardState.serving) {
      if (!canExport(shard, moveId, step.epoch)) return exportRejected(shard, moveId);
      const exact = this.#index.exactPendingBytes(open, pos);
      if (exact === undefined || pos < open.baseRevision || pos > shard.revision) {
        const openBytes = exact ?? this.#index.talliedBytes(open, pos);
        return { answer: MoveAnswer.notYet, openBytes, r0: open.baseRevision };
      }
      // Images do not move with the shard.
      if (shard.mark !== undefined) return { answer: MoveAnswer.busy };
      shard.freeze(moveId, step.target, time);
    }
    const isInside = open.baseRevision <= pos && pos <= shard.revision;
    const delta = needsOutcome && isInside ? this.#reader.lastChanges(shard, open, pos).delta : EMPTY_BYTES;
    return frozen(shard, open, delta);
  }

  cancel(shard: Shard, step: Cancel): MoveOutcome {
    const { moveId } = step;
    if (shard.state === ShardState.serving) {
      // A move at or below the fence can only have been closed by an earlier cancel.
      if (moveId > shard.fence) shard.raiseFence(moveId);
      return { answer: MoveAnswer.cancelled };
    }
    const isFrozen = shard.state === ShardState.frozen && shard.moveId === moveId;
    return { answer: isFrozen ? MoveAnswer.tooLate : MoveAnswer.stale };
  }

  /** Checks the move ID, so that a delayed step cannot delete a copy that a later move brought back. */
  forget(shard: Shard, step: Forget): MoveOutcome {
    if (shard.state === ShardState.frozen && shard.moveId === step.moveId) shard.becomeAbsent();
    return { answer: MoveAnswer.done };
  }

  /**
   * Answers a copy request. Any replica may respond, even a lagging one, provided that it has reached the requested
   * revision.
   */
  answer(shard: Shard | undefined, request: CopyRequestBody): MoveReply {
    const open = shard && exportOf(shard, request.moveId);
    if (shard === undefined || open === undefined) return { verdict: MoveReplyStatus.notSource };
    switch (request.kind) {
      case CopyRequestKind.page:
        if (shard.revision < request.minView)
          return { verdict: MoveReplyStatus.behind, revision: shard.revision };
        return {
          verdict: MoveReplyStatus.page,
          openBytes: this.#index.talliedBytes(open, request.minView),
          totalBytes: localBytesOf(shard),
          page: this.#reader.page(shard, request.moveId, request),
        };
      case CopyRequestKind.changes: {
        if (request.from < open.baseRevision) return { verdict: MoveReplyStatus.gone, r0: open.baseRevision };
        if (shard.revision < request.from)
          return { verdict: MoveReplyStatus.behind, revision: shard.revision };
        const { to, delta } = this.#reader.changes(shard, open, request.from, request.bytesMax);
        return {
          verdict: MoveReplyStatus.changes,
          openBytes: to === shard.revision ? 0 : this.#index.openBytes(open, to),
          frozen: shard.state === ShardState.frozen ? factsOf(shard) : undefined,
          delta,
        };
      }
      case CopyRequestKind.throttle:
        return {
          verdict: shard.state === ShardState.serving ? MoveReplyStatus.noted : MoveReplyStatus.notSource,
        };
    }
  }
}

/** Returns this move's export, whether open or retained with the frozen copy. */
function exportOf(shard: Shard, moveId: number): OpenExport | undefined {
  return shard.openExport?.moveId === moveId ? shard.openExport : undefined;
}

function canExport(shard: Shard, moveId: number, epoch: number): boolean {
  if (shard.split !== undefined) return false;
  return shard.state === ShardState.serving && moveId > shard.fence && shard.epoch + 1 === epoch;
}

function exportRejected(shard: Shard, moveId: number): MoveOutcome {
  return { answer: moveId <= shard.fence ? MoveAnswer.closed : MoveAnswer.refused };
}

function factsOf(shard: Shard): FrozenState {
  return {
    revision: shard.revision,
    time: shard.timeFloor,
    digests: { records: shard.records.value(), rows: shard.rows.value() },
  };
}

function frozen(shard: Shard, open: OpenExport, delta: Uint8Array): MoveOutcome {
  return { answer: MoveAnswer.frozen, r0: open.baseRevision, facts: factsOf(shard), delta };
}
