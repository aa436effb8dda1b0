import type { Prng } from '@flotilla/base';
import { MoveStep } from '@flotilla/wire';
import { pick } from '../pick.ts';
import { lossKinds, type MachineAction, machineFaultActions, machinePausesMs } from './machine-faults.ts';
import { ioErrorKinds } from './state-disks/state-disk.ts';

/**
 * One scheduled fault. Faults are plain data generated before the run, so they can be printed, shrunk and replayed.
 * Times are milliseconds after the cluster becomes ready.
 */
export type FaultAction = { readonly atMs: number } & (
  | MachineAction
  | { readonly kind: 'crash'; readonly store: string }
  | { readonly kind: 'power-cut'; readonly store: string }
  /** The next log commit fails: the process must stop by itself. */
  | { readonly kind: 'fail-commit'; readonly store: string }
  | { readonly kind: 'restart'; readonly store: string }
  | { readonly kind: 'pause'; readonly store: string }
  | { readonly kind: 'resume'; readonly store: string }
  /** Blocks the directions `from>to` until the `heal` with the same name. */
  | { readonly kind: 'cut'; readonly name: string; readonly directions: readonly string[] }
  | {
      readonly kind: 'slow';
      readonly name: string;
      readonly left: string;
      readonly right: string;
      readonly ms: number;
    }
  | { readonly kind: 'heal'; readonly name: string }
  | {
      readonly kind: 'reset';
      readonly left: string;
      readonly right: string;
      readonly told: readonly string[];
    }
  /** Drops, duplicates or delays consensus frames on live connections. */
  | { readonly kind: 'lossy'; readonly loss: number; readonly doubles: number; readonly late: number }
  | { readonly kind: 'damage'; readonly probability: number }
  | { readonly kind: 'disk'; readonly store: string; readonly delayMs: number }
  | { readonly kind: 'stall'; readonly store: string }
  | { readonly kind: 'unstall'; readonly store: string }
  | { readonly kind: 'clock-step'; readonly store: string; readonly ms: number }
  /** Targets the group's leader at injection time, so that the schedule is independent of the run. */
  | { readonly kind: 'leader-crash'; readonly name: string; readonly gid: number }
  | { readonly kind: 'leader-pause'; readonly name: string; readonly gid: number }
  /** Partitions the leader from all other stores. Clients can still reach it. */
  | { readonly kind: 'leader-cut'; readonly name: string; readonly gid: number }
  /** Like `leader-cut`, but also resets its connections, so that peers notice without a timeout. */
  | { readonly kind: 'leader-drop'; readonly name: string; readonly gid: number }
  /** Suspends the leader's machine and clock. It resumes shortly before its peer links recover. */
  | { readonly kind: 'leader-suspend'; readonly name: string; readonly gid: number }
  /** The same, but the wall clock stops too, so the store cannot detect the pause. A time service corrects the clock later. */
  | { readonly kind: 'leader-standstill'; readonly name: string; readonly gid: number }
  /**
   * One follower is disconnected from the leader and will soon campaign. Just before it does, another
   * follower restarts, also cut off from the leader. This tests that a voter honours the lease across a
   * restart.
   */
  | { readonly kind: 'voter-restart'; readonly name: string; readonly gid: number; readonly afterMs: number }
  /** Undoes the action of that name. */
  | { readonly kind: 'leader-back'; readonly name: string }
  /** Drops, duplicates or delays move frames, some by seconds. Frames of any age must be harmless. */
  | { readonly kind: 'move-frames'; readonly loss: number; readonly doubles: number; readonly late: number }
  /**
   * Drops config updates to the store until the `hearing` with the same name, so it acts on a stale config.
   */
  | { readonly kind: 'deaf'; readonly name: string; readonly store: string }
  | { readonly kind: 'hearing'; readonly name: string }
  /** Targets the leader of an open move's source, target or controller. Ended by `leader-back`. */
  | {
      readonly kind: 'move-leader';
      readonly name: string;
      readonly end: MoveEnd;
      readonly harm: Harm;
      /** Chooses among the open moves. */
      readonly choice: number;
    }
  /** Targets the next store that applies this step in the given role, right after it does. */
  | {
      readonly kind: 'move-step';
      readonly name: string;
      readonly step: MoveStep;
      readonly asLeader: boolean;
      readonly harm: Harm;
      readonly delayMs: number;
      readonly forMs: number;
    }
);

/** One action of a schedule. `strike` identifies the fault, linking its start and its recovery. */
export type ScheduledFault = FaultAction & { readonly strike: string };

function strikeName(kind: FaultKind, number: number): string {
  return `${kind} ${number}`;
}

/** Extracts the fault kind from a `strike` name. */
export function kindOf(strike: string): string {
  return strike.slice(0, strike.lastIndexOf(' '));
}

export const moveEnds = ['source', 'target', 'controller'] as const;
export type MoveEnd = (typeof moveEnds)[number];

/** Faults that can be applied to a single store. */
export const harms = ['crash', 'power-cut', 'pause', 'cut'] as const;
export type Harm = (typeof harms)[number];

export const faultKinds = [
  'crash',
  'power-cut',
  'black-out',
  'fail-commit',
  'pause',
  'partition',
  'one-way',
  'slow',
  'reset',
  'half-open',
  'lossy',
  'damage',
  'disk',
  'stall',
  'clock-step',
  'leader-crash',
  'leader-pause',
  'leader-cut',
  'leader-drop',
  'deaf',
  'move-frames',
  'move-leader',
  'move-step',
  'bandwidth',
  'torn-frame',
  'drift',
  'full-disk',
  'fail-state-commit',
  'fail-read',
  'blank-disk',
  'old-state',
  'bit-flip',
  'leader-suspend',
  'voter-restart',
  'old-disk',
  'cloned-disks',
  'io-errors',
  'leader-standstill',
] as const;
export type FaultKind = (typeof faultKinds)[number];

/** Fault kinds that have an effect only while shards move. */
export const moveFaultKinds: readonly FaultKind[] = ['deaf', 'move-frames', 'move-leader', 'move-step'];

/** The range of the mean interval between faults of each enabled kind. */
const pauseBetweenMs: { readonly [kind in FaultKind]: readonly [number, number] } = {
  crash: [2_500, 12_000],
  'power-cut': [2_500, 12_000],
  'black-out': [8_000, 40_000],
  'io-errors': [4_000, 15_000],
  'fail-commit': [8_000, 30_000],
  pause: [3_000, 12_000],
  partition: [2_500, 12_000],
  'one-way': [3_000, 12_000],
  slow: [3_000, 12_000],
  reset: [800, 5_000],
  'half-open': [3_000, 12_000],
  lossy: [5_000, 20_000],
  damage: [6_000, 20_000],
  disk: [4_000, 15_000],
  stall: [6_000, 20_000],
  'clock-step': [3_000, 12_000],
  'leader-crash': [4_000, 15_000],
  'leader-pause': [4_000, 15_000],
  'leader-cut': [4_000, 15_000],
  'leader-drop': [1_500, 8_000],
  'leader-suspend': [4_000, 15_000],
  'leader-standstill': [4_000, 15_000],
  'voter-restart': [2_000, 8_000],
  deaf: [2_000, 8_000],
  'move-frames': [3_000, 12_000],
  'move-leader': [2_000, 8_000],
  'move-step': [1_500, 6_000],
  ...machinePausesMs,
};

/** Faults that target moves are enabled more often, because other faults rarely disrupt a move. */
const AIMED_CHANCE = 0.7;
const CHANCE = 0.35;
/** Data loss is permanent, so frequent losses would crowd out other behaviour. */
const LOSS_CHANCE = 0.25;
/** Bit flips are limited by the number of replicas on the store. */
const FLIP_CHANCE = 0.45;
/** A smaller cluster cannot tolerate the loss of any store. */
const LOSS_STORES_MIN = 3;

export interface ScheduleOptions {
  readonly stores: readonly string[];
  readonly clients: readonly string[];
  /** The highest group ID to target. */
  readonly groups: number;
  readonly durationMs: number;
  /** Choose only among these. */
  readonly kinds?: readonly FaultKind[];
}

/**
 * Enables a random subset of kinds at random rates, so that some runs stress one kind and others combine
 * many.
 */
export function makeSchedule(random: Prng, options: ScheduleOptions): ScheduledFault[] {
  const kinds = (options.kinds ?? faultKinds).filter(
    (kind) => options.stores.length >= LOSS_STORES_MIN || !lossKinds.includes(kind),
  );
  const victim = pick(random.fork('victim'), options.stores);
  const chanceOf = (kind: FaultKind): number => {
    if (moveFaultKinds.includes(kind)) return AIMED_CHANCE;
    if (kind === 'bit-flip') return FLIP_CHANCE;
    return lossKinds.includes(kind) ? LOSS_CHANCE : CHANCE;
  };
  const chosen = kinds.filter((kind) =>
    random.fork(`choose ${kind}`).chance(kinds.length > 3 ? chanceOf(kind) : 1),
  );
  const actions: ScheduledFault[] = [];
  for (const kind of chosen) {
    const stream = random.fork(kind);
    const [shortest, longest] = pauseBetweenMs[kind];
    const meanMs = shortest + stream.unit() * (longest - shortest);
    let number = 0;
    for (
      let atMs = stream.unit() * meanMs;
      atMs < options.durationMs;
      atMs += meanMs * (0.3 + 1.4 * stream.unit())
    ) {
      const name = strikeName(kind, ++number);
      for (const action of strike(kind, Math.round(atMs), name, stream, { ...options, victim })) {
        actions.push({ ...action, strike: name });
      }
    }
  }
  return actions.sort((left, right) => left.atMs - right.atMs);
}

function strike(
  kind: FaultKind,
  atMs: number,
  name: string,
  random: Prng,
  { stores, clients, groups, victim }: ScheduleOptions & { readonly victim: string },
): FaultAction[] {
  const store = pick(random, stores);
  const other = pick(random, stores.length > 1 ? stores.filter((each) => each !== store) : stores);
  /** Mostly short, sometimes long. */
  const later = (shortest: number, longest: number): number =>
    atMs + Math.round(shortest + (longest - shortest) * random.unit() ** 2);
  switch (kind) {
    case 'crash':
    case 'power-cut':
    case 'fail-commit':
      return [
        { atMs, kind, store },
        // Some processes restart before their peers detect the failure.
        { atMs: random.chance(0.3) ? later(1, 120) : later(20, 4_000), kind: 'restart', store },
      ];
    case 'black-out':
      return stores.flatMap((each) => [
        { atMs: atMs + random.below(5), kind: 'power-cut' as const, store: each },
        { atMs: later(50, 1_500), kind: 'restart' as const, store: each },
      ]);
    case 'io-errors': {
      const [errors, endMs] = [pick(random, ioErrorKinds), later(100, 3_000)];
      return stores.flatMap((each) => [
        { atMs, kind: 'fail-read' as const, store: each, errors },
        { atMs: endMs, kind: 'restart' as const, store: each },
      ]);
    }
    case 'pause':
      return [
        { atMs, kind, store },
        { atMs: later(60, 4_000), kind: 'resume', store },
      ];
    case 'partition': {
      const side = stores.filter(() => random.chance(0.4));
      const inside = side.length === 0 || side.length === stores.length ? [store] : side;
      const withThem = random.chance(0.5) ? [] : clients.filter(() => random.chance(0.5));
      const left = [...inside, ...withThem];
      const outside = random.chance(0.5) ? [...stores, ...clients] : [...stores];
      const right = outside.filter((each) => !left.includes(each));
      return cutAndHeal(name, atMs, later(100, 8_000), [
        ...directions(left, right),
        ...directions(right, left),
      ]);
    }
    case 'one-way': {
      const others = random.chance(0.5) ? [other] : stores.filter((each) => each !== store);
      const away = random.chance(0.5);
      const cut = away ? directions([store], others) : directions(others, [store]);
      return cutAndHeal(name, atMs, later(100, 8_000), cut);
    }
    case 'slow':
      return [
        { atMs, kind, name, left: store, right: other, ms: 2 + random.below(300) },
        { atMs: later(200, 6_000), kind: 'heal', name },
      ];
    case 'reset': {
      const right = pick(random, [other, other, ...clients]);
      return [{ atMs, kind, left: store, right, told: [store, right] }];
    }
    case 'half-open': {
      const right = pick(random, [other, other, ...clients]);
      return [{ atMs, kind: 'reset', left: store, right, told: pick(random, [[], [store], [right]]) }];
    }
    case 'lossy': {
      const [loss, doubles, late] = [random.unit() * 0.3, random.unit() * 0.3, random.unit() * 0.3];
      return [
        { atMs, kind, loss, doubles, late },
        { atMs: later(300, 8_000), kind, loss: 0, doubles: 0, late: 0 },
      ];
    }
    case 'damage':
      return [
        { atMs, kind, probability: 0.002 },
        { atMs: later(200, 3_000), kind, probability: 0 },
      ];
    case 'disk':
      return [
        { atMs, kind, store, delayMs: 5 + random.below(200) },
        { atMs: later(300, 6_000), kind, store, delayMs: 0 },
      ];
    case 'stall':
      return [
        { atMs, kind, store },
        { atMs: later(200, 6_000), kind: 'unstall', store },
      ];
    case 'clock-step': {
      const size = pick(random, [20, 100, 600, 3_000, 30_000]);
      return [{ atMs, kind, store, ms: Math.round((random.unit() - 0.5) * 2 * size) }];
    }
    case 'leader-drop':
      return [
        { atMs, kind, name, gid: random.below(groups + 1) },
        { atMs: later(150, 1_500), kind: 'leader-back', name },
      ];
    case 'leader-crash':
    case 'leader-pause':
    case 'leader-cut':
    case 'leader-suspend':
    case 'leader-standstill':
      return [
        { atMs, kind, name, gid: random.below(groups + 1) },
        { atMs: later(200, 5_000), kind: 'leader-back', name },
      ];
    case 'voter-restart':
      return [
        { atMs, kind, name, gid: random.below(groups + 1), afterMs: 80 + random.below(70) },
        { atMs: later(300, 1_500), kind: 'leader-back', name },
      ];
    case 'deaf':
      return [
        { atMs, kind, name, store },
        { atMs: later(300, 6_000), kind: 'hearing', name },
      ];
    case 'move-frames': {
      const [loss, doubles, late] = [random.unit() * 0.3, random.unit() * 0.5, random.unit() * 0.5];
      return [
        { atMs, kind, loss, doubles, late },
        { atMs: later(500, 8_000), kind, loss: 0, doubles: 0, late: 0 },
      ];
    }
    case 'move-leader':
      return [
        {
          atMs,
          kind,
          name,
          end: pick(random, moveEnds),
          harm: pick(random, harms),
          choice: random.u32(),
        },
        { atMs: later(100, 4_000), kind: 'leader-back', name },
      ];
    case 'move-step':
      return [
        {
          atMs,
          kind,
          name,
          step: pick(random, aimedSteps),
          asLeader: random.chance(0.8),
          harm: pick(random, harms),
          delayMs: random.chance(0.6) ? 0 : random.below(20),
          forMs: later(20, 3_000) - atMs,
        },
      ];
    default: {
      const right = pick(random, [other, other, ...clients]);
      return machineFaultActions(kind, { atMs, name, store, victim, right, random, later });
    }
  }
}

const aimedSteps: readonly MoveStep[] = Object.values(MoveStep);

function cutAndHeal(name: string, atMs: number, untilMs: number, cut: readonly string[]): FaultAction[] {
  return [
    { atMs, kind: 'cut', name, directions: cut },
    { atMs: untilMs, kind: 'heal', name },
  ];
}

function directions(from: readonly string[], to: readonly string[]): string[] {
  return from.flatMap((each) => to.map((other) => `${each}>${other}`));
}
