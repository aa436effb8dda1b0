import {
  type CopyRequestBody,
  MoveAnswer,
  type MoveEntry,
  type MoveOutcome,
  type MoveReply,
  MoveStep,
} from '@flotilla/wire';
import type { SessionTable } from '../sessions/session-table.ts';
import type { Shard } from '../shards/shard.ts';
import type { ShardTable } from '../shards/shard-table.ts';
import type { Purge } from './purge.ts';
import type { MoveSource } from './source.ts';
import type { MoveTarget } from './target.ts';

/** Applies move steps, and schedules the copies and change indexes that they drop for purging. */
export class MoveApplier {
  readonly #shards: ShardTable;
  readonly #sessions: SessionTable;
  readonly #purge: Purge;
  readonly #source: MoveSource;
  readonly #target: MoveTarget;

  constructor(
    shards: ShardTable,
    sessions: SessionTable,
    purge: Purge,
    source: MoveSource,
    target: MoveTarget,
  ) {
    this.#shards = shards;
    this.#sessions = sessions;
    this.#purge = purge;
    this.#source = source;
    this.#target = target;
  }

  /**
   * Applies a step of a move. `stamp` is the highest log time applied, including this entry's. `needsOutcome` is
   * true if a caller awaits the outcome. `format` is the group's.
   */
  apply(index: number, step: MoveEntry, stamp: number, format: number, needsOutcome: boolean): MoveOutcome {
    if (step.shard >= this.#shards.countMax(format)) return { answer: unknownShardOutcome(step.step) };
    const shard = this.#shards.getOrCreate(step.shard);
    const outcome = this.#purge.dropAfter(shard, index, () =>
      this.#decide(shard, index, step, stamp, needsOutcome),
    );
    shard.check();
    return outcome;
  }

  #decide(shard: Shard, index: number, step: MoveEntry, stamp: number, needsOutcome: boolean): MoveOutcome {
    switch (step.step) {
      // Flush first, so that earlier session row changes are not recorded as if they followed this step.
      case MoveStep.beginExport:
        this.#sessions.flush();
        return this.#source.beginExport(shard, step, index);
      case MoveStep.trimExport:
        this.#sessions.flush();
        return this.#source.trimExport(shard, step);
      case MoveStep.freeze:
        this.#sessions.flush();
        return this.#source.freeze(shard, step, Math.max(stamp, shard.timeFloor), needsOutcome);
      case MoveStep.cancel:
        return this.#source.cancel(shard, step);
      case MoveStep.forget:
        return this.#source.forget(shard, step);
      case MoveStep.activateEmpty:
        // Only a split can give a later number its range.
        if (this.#shards.layout === 'range' && shard.number > 0) return { answer: MoveAnswer.stale };
        return this.#target.activateEmpty(shard, step, index);
      case MoveStep.beginImport:
        return this.#target.beginImport(shard, step, index);
      case MoveStep.importChunk:
        return this.#target.importChunk(shard, step);
      case MoveStep.importDelta:
        return this.#target.importDelta(shard, step);
      case MoveStep.activate:
        return this.#target.activate(shard, step);
      case MoveStep.abort:
        return this.#target.abort(shard, step);
    }
  }

  answer(request: CopyRequestBody): MoveReply {
    return this.#source.answer(this.#shards.get(request.shard), request);
  }
}

/** Returns the outcome of a step whose shard number is out of range. */
function unknownShardOutcome(
  step: MoveStep,
): typeof MoveAnswer.refused | typeof MoveAnswer.done | typeof MoveAnswer.stale {
  switch (step) {
    case MoveStep.beginExport:
    case MoveStep.trimExport:
    case MoveStep.freeze:
      return MoveAnswer.refused;
    case MoveStep.forget:
      return MoveAnswer.done;
    case MoveStep.cancel:
    case MoveStep.activateEmpty:
    case MoveStep.beginImport:
    case MoveStep.importChunk:
    case MoveStep.importDelta:
    case MoveStep.activate:
    case MoveStep.abort:
      return MoveAnswer.stale;
  }
}
