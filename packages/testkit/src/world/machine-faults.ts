import type { Prng } from '@flotilla/base';
import { pick } from '../pick.ts';
import type { IoErrors } from './state-disks/state-disk.ts';

/** Faults of individual machines, disks and links. */
export type MachineAction =
  /** Limits bandwidth in both directions until the `heal` with the same name. Excess traffic is queued. */
  | {
      readonly kind: 'bandwidth';
      readonly name: string;
      readonly left: string;
      readonly right: string;
      readonly bytesPerMs: number;
    }
  /** The connection between the two nodes breaks in the middle of the next message. */
  | { readonly kind: 'torn-frame'; readonly left: string; readonly right: string }
  /** Multiplies the machine's clock rate by this factor; 1 restores it. */
  | { readonly kind: 'drift'; readonly store: string; readonly factor: number }
  /** Sets the free space. At 0, every commit fails and the process must stop. */
  | { readonly kind: 'full-disk'; readonly store: string; readonly freeBytes: number }
  | { readonly kind: 'room'; readonly store: string }
  /** The next commit of the state fails: the process must stop by itself. */
  | { readonly kind: 'fail-state-commit'; readonly store: string }
  /** The next disk read fails and terminates the process. With `errors`, the table files fail until the next `restart` instead. */
  | { readonly kind: 'fail-read'; readonly store: string; readonly errors?: IoErrors }
  /** Replaces the disk with an empty one, which gives the store a new incarnation. */
  | { readonly kind: 'blank-disk'; readonly store: string }
  | { readonly kind: 'copy-state'; readonly store: string }
  /** The machine loses power, and its state store reverts to the preceding `copy-state`. */
  | { readonly kind: 'old-state'; readonly store: string }
  /** The whole disk is copied now; later the store runs on that copy for `forMs`. */
  | { readonly kind: 'old-disk'; readonly store: string; readonly forMs: number }
  /** The disks of a majority are copied now; later the copies run beside the originals for `forMs`. */
  | { readonly kind: 'cloned-disks'; readonly choice: number; readonly forMs: number }
  /** Corrupts an entry or a value of the replica that `choice` selects. */
  | { readonly kind: 'bit-flip'; readonly store: string; readonly choice: number };

export type MachineFaultKind = Exclude<MachineAction['kind'], 'room' | 'copy-state'>;

/** The range of the mean interval between faults of each enabled kind. */
export const machinePausesMs: { readonly [kind in MachineFaultKind]: readonly [number, number] } = {
  bandwidth: [4_000, 15_000],
  'torn-frame': [1_500, 8_000],
  drift: [4_000, 15_000],
  'full-disk': [6_000, 25_000],
  'fail-state-commit': [6_000, 25_000],
  'fail-read': [5_000, 20_000],
  'blank-disk': [8_000, 20_000],
  'old-state': [6_000, 20_000],
  'old-disk': [4_000, 12_000],
  'cloned-disks': [5_000, 15_000],
  'bit-flip': [3_000, 10_000],
};

/**
 * Kinds that can destroy replicas. Within a run they all target one store, so each group loses only a
 * minority.
 */
export const lossKinds: readonly string[] = ['blank-disk', 'old-state', 'old-disk', 'bit-flip'];

/** Kinds that can increase clock skew beyond its normal bound. */
export const clockKinds: readonly string[] = ['clock-step', 'drift', 'leader-suspend', 'leader-standstill'];

/** Leases allow for rates that differ by 11 %; machines differ by 1 % already. */
export const DRIFT_MAX = 0.045;
/** From modem speed to a limit that affects only snapshots. */
const BYTES_PER_MS = [2, 20, 200, 2_000] as const;
/** Completely full, and below the production threshold for accepting writes. */
const FREE_BYTES = [0, 200_000_000] as const;

export interface FaultTarget {
  readonly atMs: number;
  readonly name: string;
  readonly store: string;
  /** The store whose disk may be lost in this run. */
  readonly victim: string;
  /** Another store, or a client. */
  readonly right: string;
  readonly random: Prng;
  readonly later: (shortest: number, longest: number) => number;
}

/** A machine action, or the general action that ends it. */
type MachineStep = { readonly atMs: number } & (
  | MachineAction
  | { readonly kind: 'heal'; readonly name: string }
  | { readonly kind: 'restart'; readonly store: string }
);

export function machineFaultActions(kind: MachineFaultKind, target: FaultTarget): MachineStep[] {
  const { atMs, name, store, victim, right, random, later } = target;
  switch (kind) {
    case 'bandwidth':
      return [
        { atMs, kind, name, left: store, right, bytesPerMs: pick(random, BYTES_PER_MS) },
        { atMs: later(300, 6_000), kind: 'heal', name },
      ];
    case 'torn-frame':
      return [{ atMs, kind, left: store, right }];
    case 'drift':
      return [
        { atMs, kind, store, factor: 1 + (random.unit() - 0.5) * 2 * DRIFT_MAX },
        { atMs: later(500, 10_000), kind, store, factor: 1 },
      ];
    case 'full-disk': {
      const endMs = later(200, 4_000);
      return [
        { atMs, kind, store, freeBytes: pick(random, FREE_BYTES) },
        { atMs: endMs, kind: 'room', store },
        { atMs: endMs + 1 + random.below(500), kind: 'restart', store },
      ];
    }
    case 'fail-state-commit':
    case 'fail-read':
      return [
        { atMs, kind, store },
        { atMs: later(20, 4_000), kind: 'restart', store },
      ];
    case 'blank-disk':
      return [{ atMs, kind, store: victim }];
    case 'old-state': {
      const strikeMs = later(50, 5_000);
      return [
        { atMs, kind: 'copy-state', store: victim },
        { atMs: strikeMs, kind, store: victim },
        { atMs: strikeMs + 1 + random.below(1_000), kind: 'restart', store: victim },
      ];
    }
    case 'old-disk':
      return [{ atMs, kind, store: victim, forMs: later(500, 4_000) - atMs }];
    case 'cloned-disks':
      return [{ atMs, kind, choice: random.u32(), forMs: later(1_000, 6_000) - atMs }];
    case 'bit-flip':
      return [{ atMs, kind, store: victim, choice: random.u32() }];
  }
}

/** Returns a human-readable description of an action. */
export function describeMachineFault(action: MachineAction): string {
  switch (action.kind) {
    case 'bandwidth':
      return `${action.name}: ${action.left} and ${action.right} exchange ${action.bytesPerMs} bytes/ms at most`;
    case 'torn-frame':
      return `the next message between ${action.left} and ${action.right} is truncated`;
    case 'drift':
      return `the clocks of ${action.store} run at ${action.factor.toFixed(3)} times normal speed`;
    case 'full-disk':
      return `the disk of ${action.store} has ${action.freeBytes} bytes left`;
    case 'room':
      return `the disk of ${action.store} has free space again`;
    case 'fail-state-commit':
      return `the next state commit of ${action.store} fails`;
    case 'fail-read':
      if (action.errors !== undefined)
        return `the tables of ${action.store} have I/O errors (${action.errors})`;
      return `the next read of ${action.store} fails`;
    case 'blank-disk':
      return `the disk of ${action.store} is replaced by an empty one`;
    case 'copy-state':
      return `the state of ${action.store} is copied`;
    case 'old-state':
      return `the state of ${action.store} is rolled back to its copy`;
    case 'old-disk':
      return `the disk of ${action.store} is copied for a rollback of ${action.forMs} ms`;
    case 'cloned-disks':
      return `the disks of a majority are copied for clones that run for ${action.forMs} ms`;
    case 'bit-flip':
      return `a bit flips on the disk of ${action.store}`;
  }
}
