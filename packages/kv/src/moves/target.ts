import { compareBytes, equalBytes } from '@flotilla/base';
import type { Hasher, StateStore } from '@flotilla/ports';
import {
  type Abort,
  type Activate,
  type ActivateEmpty,
  type BeginImport,
  type ImportChunk,
  type ImportDelta,
  ItemKind,
  limits,
  MoveAnswer,
  type MoveOutcome,
  openDelta,
  openPage,
  type Page,
} from '@flotilla/wire';
import { supports } from '@flotilla/wire/internal/versions';
import { compareToCursor, cursorEnd } from '../items/cursor.ts';
import { ItemHandle } from '../items/item-handle.ts';
import { isLiveKind, liveKindOf } from '../items/item-kinds.ts';
import type { ItemWriter } from '../items/item-writer.ts';
import { RecordBatch } from '../items/record-batch.ts';
import { type Shard, ShardState, type Staging } from '../shards/shard.ts';
import { tryDecode } from '../try-decode.ts';
import { type PresentItem, readItems, type StagedItem } from './staged-items.ts';

const batch = new RecordBatch();

/**
 * Move steps in the target group. The target stages the copy under a new generation, which clients cannot
 * read until it is verified against the frozen source.
 *
 * Data may come from any source replica and be arbitrarily old. A page is accepted only if it starts at the
 * cursor and is not older than `pos`; a delta only if it starts at or before `pos` and ends after it. This
 * maintains the invariant that each staged item either equals the source's or has a source revision above
 * `pos`.
 */
export class MoveTarget {
  readonly #store: StateStore;
  readonly #hasher: Hasher;
  readonly #writer: ItemWriter;
  readonly #format: () => number;
  readonly #activated: (shard: Shard) => void;

  constructor(
    store: StateStore,
    hasher: Hasher,
    writer: ItemWriter,
    format: () => number,
    activated: (shard: Shard) => void,
  ) {
    this.#activated = activated;
    this.#store = store;
    this.#hasher = hasher;
    this.#writer = writer;
    this.#format = format;
  }

  activateEmpty(shard: Shard, step: ActivateEmpty, index: number): MoveOutcome {
    const { moveId } = step;
    if (shard.state !== ShardState.absent || moveId <= shard.fence) return activeOrStale(shard, moveId);
    shard.activateEmpty(moveId, step.epoch, index);
    return { answer: MoveAnswer.active };
  }

  beginImport(shard: Shard, step: BeginImport, index: number): MoveOutcome {
    const { moveId, sourceGid, sourceIncarnation, base } = step;
    if (moveId > shard.fence && mayBegin(shard, step)) {
      const isComplete = false;
      const staging = { sourceGid, sourceIncarnation, cursor: new Uint8Array(0), isComplete, pos: base };
      shard.beginImport(moveId, step.epoch, index, staging);
    }
    return importProgress(shard, moveId);
  }

  importChunk(shard: Shard, step: ImportChunk): MoveOutcome {
    const staging = stagingOf(shard, step.moveId);
    if (staging !== undefined && !staging.isComplete) this.#applyPage(shard, staging, step);
    return importProgress(shard, step.moveId);
  }

  #applyPage(shard: Shard, staging: Staging, step: ImportChunk): void {
    const page = tryDecode(() => openPage(step.page, this.#hasher));
    if (page === undefined || page.moveId !== step.moveId || page.shard !== step.shard) return;
    if (!equalBytes(page.cursor, staging.cursor) || page.view < staging.pos) return;
    const items = readItems(page.items, this.#hasher, this.#format());
    if (items === undefined || !isOrderedRange(items, page) || !isKnownCursor(page, this.#format())) return;
    const next = page.isLast ? cursorEnd(this.#format()) : page.next.slice();
    // Nothing is staged at or beyond the cursor, so no lookup is needed.
    batch.clear();
    for (const { kind, name, stored } of items) {
      if (kind === ItemKind.record) batch.add(name, stored);
      else this.#writer.replace(shard, new ItemHandle().select(shard, kind, name), stored);
    }
    this.#writer.insert(shard, batch.between(shard, staging.cursor, next));
    shard.moveCursor(next, page.isLast);
  }

  importDelta(shard: Shard, step: ImportDelta): MoveOutcome {
    const staging = stagingOf(shard, step.moveId);
    if (staging !== undefined) this.#applyDelta(shard, staging, step);
    return importProgress(shard, step.moveId);
  }

  #applyDelta(shard: Shard, staging: Staging, step: ImportDelta): void {
    const delta = tryDecode(() => openDelta(step.delta, this.#hasher));
    if (delta === undefined || delta.moveId !== step.moveId || delta.shard !== step.shard) return;
    if (delta.from > staging.pos || delta.to <= staging.pos) return;
    const items = readItems(delta.items, this.#hasher, this.#format());
    if (items === undefined) return;
    for (const item of items) {
      // A later page covers this item and will be at least as recent as this delta.
      if (compareToCursor(liveKindOf(item.kind), item.name, staging.cursor) >= 0) continue;
      this.#applyChange(shard, item);
    }
    shard.movePos(delta.to);
  }

  /** Applies a copied change to the staged shard. The higher revision wins. */
  #applyChange(shard: Shard, change: StagedItem): void {
    const item = new ItemHandle().select(shard, liveKindOf(change.kind), change.name);
    item.describe(this.#store.get(item.key));
    if (item.revision >= change.revision) return;
    this.#writer.replace(shard, item, 'stored' in change ? change.stored : undefined);
  }

  activate(shard: Shard, step: Activate): MoveOutcome {
    const { moveId, revision, digests } = step;
    const staging = stagingOf(shard, moveId);
    if (staging === undefined) return activeOrStale(shard, moveId);
    const { cursor, isComplete, pos } = staging;
    if (!isComplete || pos !== revision) return { answer: MoveAnswer.gap, cursor, isComplete, pos };
    if (!shard.records.equals(digests.records) || !shard.rows.equals(digests.rows)) {
      // Do not raise the fence: the same move must be able to copy the shard again.
      shard.becomeAbsent();
      return { answer: MoveAnswer.digest };
    }
    shard.activate(revision, step.time);
    this.#activated(shard);
    return { answer: MoveAnswer.active };
  }

  abort(shard: Shard, step: Abort): MoveOutcome {
    const { moveId } = step;
    if (moveId < shard.fence) return { answer: MoveAnswer.stale };
    if (isServingBy(shard, moveId)) return { answer: MoveAnswer.active };
    if (moveId > 0) shard.raiseFence(moveId);
    return { answer: MoveAnswer.aborted };
  }
}

function mayBegin(shard: Shard, step: BeginImport): boolean {
  switch (shard.state) {
    case ShardState.absent:
      return true;
    case ShardState.frozen:
      // An older move froze the copy, since this move is above the fence.
      return true;
    case ShardState.serving:
      return false;
    case ShardState.importing:
      // A delayed step of the same move must not discard the staged copy.
      if (shard.moveId === step.moveId) return step.base > (shard.staging?.pos ?? 0);
      return shard.moveId < step.moveId;
  }
}

/**
 * Returns whether the items are live and in ascending order between the page's cursor and the next.
 */
function isOrderedRange(items: readonly StagedItem[], page: Page): items is readonly PresentItem[] {
  let last: StagedItem | undefined;
  for (const item of items) {
    if (!isLiveKind(item.kind)) return false;
    const isNext =
      last === undefined
        ? compareToCursor(item.kind, item.name, page.cursor) >= 0
        : item.kind > last.kind || (item.kind === last.kind && compareBytes(item.name, last.name) > 0);
    if (!isNext) return false;
    last = item;
  }
  if (page.isLast) return true;
  return last === undefined
    ? compareBytes(page.next, page.cursor) > 0
    : compareToCursor(last.kind, last.name, page.next) < 0;
}

/** Whether the cursor of a page is valid in this format. A copy whose cursor has an unknown kind could never complete. */
function isKnownCursor({ isLast, next }: Page, format: number): boolean {
  if (
    !supports(format, 'systemItems') &&
    (next.length > 1 + limits.keyBytes || (!isLast && next[0] === ItemKind.system))
  )
    return false;
  return isLast || isLiveKind(next[0]);
}

function stagingOf(shard: Shard, moveId: number): Staging | undefined {
  return shard.moveId === moveId ? shard.staging : undefined;
}

function isServingBy(shard: Shard, moveId: number): boolean {
  return shard.state === ShardState.serving && shard.moveId === moveId;
}

function activeOrStale(shard: Shard, moveId: number): MoveOutcome {
  return { answer: isServingBy(shard, moveId) ? MoveAnswer.active : MoveAnswer.stale };
}

function importProgress(shard: Shard, moveId: number): MoveOutcome {
  const staging = stagingOf(shard, moveId);
  if (staging === undefined) return activeOrStale(shard, moveId);
  const { cursor, isComplete, pos } = staging;
  return { answer: MoveAnswer.staged, cursor, isComplete, pos };
}
