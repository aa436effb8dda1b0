import type { ConfigSummary } from '@flotilla/client';

/** A change that the cluster made by itself. */
export interface AutomaticAction {
  /** Number of the config that started it. */
  readonly config: number;
  readonly atMs: number;
  readonly kind: 'self-repair' | 'rebalance' | 'rebuild' | 'cancel' | 'compact';
  readonly action: string;
  readonly reason: string;
}

type Description = Pick<AutomaticAction, 'kind' | 'action' | 'reason'>;

/** Causes are replicated state, so their wording is fixed by the cluster format and also identifies earlier actions. */
const causes: readonly (readonly [RegExp, (...parts: string[]) => Description])[] = [
  [/^self-repair: (.+?): (.+)$/, (action, reason) => ({ kind: 'self-repair', action, reason })],
  [/^(compact .+?): (.+)$/, (action, reason) => ({ kind: 'compact', action, reason })],
  [
    /^rebalance$/,
    () => ({
      kind: 'rebalance',
      action: 'move shards between groups',
      reason: 'shard counts or load were uneven, and automatic rebalancing is on',
    }),
  ],
  [
    /^replace (\S+) by \1 in (.+)$/,
    (store, group) => ({
      kind: 'rebuild',
      action: `rebuild the replica of ${group} on ${store}`,
      reason: 'the replica was quarantined as corrupt',
    }),
  ],
  [
    /^new incarnation of store (\S+)$/,
    (store) => ({
      kind: 'rebuild',
      action: `rebuild all replicas of store ${store}`,
      reason: 'the store started with a different data directory',
    }),
  ],
  [
    /^(the new replica of .+) stopped: /,
    (replica) => ({
      kind: 'cancel',
      action: `discard ${replica}`,
      reason: 'it stopped before it became a voter',
    }),
  ],
];

/** Returns the automatic action that produced a config; undefined for a client's request or a progress report. */
export function automaticAction({ number, atMs, cause, author }: ConfigSummary): AutomaticAction | undefined {
  if (!author.startsWith('store ')) return undefined;
  for (const [pattern, describe] of causes) {
    const match = pattern.exec(cause);
    if (match !== null) return { config: number, atMs, ...describe(...match.slice(1)) };
  }
  return undefined;
}
