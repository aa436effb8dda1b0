import type { ClusterView } from './cluster-view.ts';

/** The activities and settings that keep background work from starting. The controller also checks what would be unsafe. */

interface Condition {
  readonly holds: (view: ClusterView) => boolean;
  readonly text: string;
}

const CONDITIONS = {
  restore: {
    holds: (view) => view.isRestoring || view.config.extensions?.rangeCreation !== undefined,
    text: 'a restore is in progress',
  },
  backup: { holds: (view) => view.isBackingUp, text: 'a backup is in progress' },
  maintenance: { holds: ({ config }) => config.policy.maintenance === true, text: 'maintenance mode is on' },
  'balancing-off': { holds: ({ config }) => !config.policy.auto, text: 'automatic rebalancing is off' },
  doubling: {
    holds: ({ config }) => config.extensions?.doubling !== undefined,
    text: 'a doubling is in progress',
  },
  split: { holds: ({ config }) => config.extensions?.split !== undefined, text: 'another split is open' },
  moves: {
    holds: ({ config }) => config.shards.some(({ intent }) => intent !== undefined),
    text: 'other moves are open',
  },
  replacement: {
    holds: ({ config }) => config.groups.some(({ change }) => change !== undefined),
    text: 'a replica is being replaced',
  },
} as const satisfies Record<string, Condition>;

export type Conflict = keyof typeof CONDITIONS;

const OF_MOVES = [
  'restore',
  'backup',
  'maintenance',
  'balancing-off',
  'doubling',
  'moves',
  'replacement',
] as const;

/** An operator's request waits for less than automatic work does. */
const CONFLICTS = {
  'automatic-moves': OF_MOVES,
  // The move of a half could cancel the next split.
  placement: [...OF_MOVES, 'split'],
  'requested-moves': [],
  'size-split': ['restore', 'backup', 'maintenance', 'split'],
  // It helps only if a half can move.
  'heat-split': [...OF_MOVES, 'split'],
  'requested-split': [],
  doubling: ['restore', 'backup'],
  recall: [],
  replicas: [],
} as const satisfies Record<string, readonly Conflict[]>;

export type WorkKind = keyof typeof CONFLICTS;

/** Returns the first condition that keeps this kind of work from starting. */
export function conflictOf(kind: WorkKind, view: ClusterView): Conflict | undefined {
  const conflicts: readonly Conflict[] = CONFLICTS[kind];
  return conflicts.find((conflict) => CONDITIONS[conflict].holds(view));
}

export function conflictText(conflict: Conflict): string {
  return CONDITIONS[conflict].text;
}
