import type { Patch } from '../../../support/patches.ts';
import type { ViolationKind } from '../violations.ts';

/** The production core with one rule removed and assertions disabled. */
export interface Variant {
  readonly name: string;
  /** The rule that is left out. */
  readonly rule: string;
  /** The expected violation. */
  readonly harm: ViolationKind;
  /** The search that finds it. */
  readonly bounds: string;
  /** Too deep for breadth-first search, so the counterexample may not be the shortest. */
  readonly isDeep?: true;
  readonly patches: readonly Patch[];
}

/** `file` is relative to `packages/raft/src/`. */
export function patch(file: string, find: string, replace: string): Patch {
  return { file: `packages/raft/src/${file}`, find, replace };
}
