import type { Patch } from '../../patches.ts';
import type { Harm } from '../harm.ts';

/**
 * The production code with one protocol rule removed. Assertions and internal invariant checks are disabled,
 * so the search must find the effect that a client or operator would see.
 */
export interface Variant {
  readonly name: string;
  /** The rule that is left out. */
  readonly rule: string;
  /** The expected violation. */
  readonly harm: Harm;
  /** The search that finds it. */
  readonly bounds: string;
  readonly patches: readonly Patch[];
}

/** `file` is relative to `packages/`. */
export function patch(file: string, find: string, replace: string): Patch {
  return { file: `packages/${file}`, find, replace };
}

/** The patched files. */
export const target = 'kv/src/move-target.ts';
export const source = 'kv/src/move-source.ts';
export const batch = 'kv/src/batch.ts';
export const shard = 'kv/src/shard.ts';
export const index = 'kv/src/change-index.ts';
export const copyReader = 'kv/src/copy-reader.ts';
export const duties = 'store/src/moves/move-duties.ts';

const digests = 'if (!shard.records.equals(digests.records) || !shard.rows.equals(digests.rows)) {';

/** Disables the digest check, which would otherwise catch most incorrect copies before activation. */
export const noDigest: Patch = patch(target, digests, 'if (false) {');

export const noRowDigest: Patch = patch(target, digests, 'if (!shard.records.equals(digests.records)) {');

/** Source fragments shared by several variants. */
export const keepRow = 'row.keep(seq, this.#floor, shard.revision, executor.outcome);';
export const notServed = 'if (shard?.state !== ShardState.serving || shard.epoch !== command.epoch) {';
export const fitsPage = 'if (!equalBytes(page.cursor, staging.cursor) || page.view < staging.pos) return;';
export const fitsDelta = 'if (delta.from > staging.pos || delta.to <= staging.pos) return;';
export const isReady = 'if (!isComplete || pos !== revision) return';
