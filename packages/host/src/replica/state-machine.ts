import type { Entry, GroupName, Writer } from '@flotilla/base';

/**
 * A replicated state machine. All its data is in the state store under its prefix; anything in memory is a
 * cache that can be discarded and reloaded.
 */
export interface GroupMachine {
  load(): void;
  /**
   * Applies a committed entry. It must be total and deterministic. Writes the results to `out` if a local caller
   * waits for them.
   */
  apply(index: number, data: Uint8Array, out: Writer | undefined): void;
  /** Writes back cached changes. Called before the state transaction commits. */
  flush(): void;
  /**
   * Called when the effects of all entries up to this index are durable, so that the ranges that they dropped may be
   * released. Also called after `load`.
   */
  durable(index: number): void;
  /** Whether work is waiting for the next call of `durable`. */
  readonly awaitsDurable?: boolean;
  /** `entries` loads what applying them will read. It returns true if it will call `done`, which apply then waits for. */
  readonly prefetcher?: { entries(entries: readonly Entry[], done: () => void): boolean };
}

export type MachineFactory = (group: GroupName, prefix: Uint8Array) => GroupMachine;

/** The causes of backpressure. */
export const shortages = [
  'disk-full',
  'group-uncommitted',
  'store-uncommitted',
  'apply-lag',
  'leader-transfer',
  'reads-waiting',
] as const;
export type Shortage = (typeof shortages)[number];

/** Why a proposal or a read was rejected. It had no effect. */
export type Refusal =
  | { readonly kind: 'not-leader' }
  | {
      readonly kind: 'overloaded';
      readonly shortage: Shortage;
      readonly retryAfterMs: number;
      readonly what: string;
    };

/** An entry that awaits its outcome. Exactly one of `applied`, `refused` and `lost` is called, once. */
export interface Proposal {
  readonly data: Uint8Array;
  /**
   * Whether it is allowed on a nearly full or slow disk, as deletes, expiry and configs are. Called only
   * then.
   */
  spares(): boolean;
  /** Whether it only keeps something alive, at intervals of several seconds. An idle group then quiesces again at once. */
  isKeepalive?(): boolean;
  /** Called on the leader just before the entry is appended, to assign its timestamp. */
  prepare(): void;
  /** Returns the writer for the entry's results. Called just before apply. */
  out(): Writer | undefined;
  applied(index: number): void;
  refused(refusal: Refusal): void;
  /** Called if leadership ends first. The entry may or may not take effect. */
  lost(): void;
}

/** Reads that are evaluated together on one replica. */
export interface ReadBatch {
  /** Called on a follower with the leader's log time when it sent the read index; 0 if it did not report one. */
  setLeaderTime?(time: number): void;
  /** See `Proposal.isKeepalive`. */
  isKeepalive?(): boolean;
  /** Evaluates on the applied state; may be called again if the lease was lost meanwhile. */
  evaluate(): void;
  /** Sends the result of the last evaluation. */
  deliver(): void;
  refused(refusal: Refusal): void;
  /** Whether the caller has stopped waiting. */
  expired(nowMs: number): boolean;
}
