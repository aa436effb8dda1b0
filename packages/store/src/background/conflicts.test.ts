import type { ClusterConfig } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { RESTORE_IN_PROGRESS } from '../admin/findings/restore.ts';
import { ClusterView, type Reports } from './cluster-view.ts';
import { type Conflict, conflictOf, type WorkKind } from './conflicts.ts';

function viewWith(config: object, report: object = {}): ClusterView {
  return new ClusterView(
    { policy: { auto: true }, shards: [{}], groups: [{}], ...config } as unknown as ClusterConfig,
    new Map([['s1', { vitals: { conditions: [] }, ...report }]]) as unknown as Reports,
  );
}

const STATES: Record<Conflict, ClusterView> = {
  restore: viewWith({}, { vitals: { conditions: [{ what: RESTORE_IN_PROGRESS }] } }),
  backup: viewWith({}, { hasBackup: true }),
  maintenance: viewWith({ policy: { auto: true, maintenance: true } }),
  'balancing-off': viewWith({ policy: { auto: false } }),
  doubling: viewWith({ extensions: { doubling: {} } }),
  split: viewWith({ extensions: { split: {} } }),
  moves: viewWith({ shards: [{ intent: {} }] }),
  replacement: viewWith({ groups: [{ change: {} }] }),
};

/** The columns are the states above, in their order. The controller refuses further combinations that would be unsafe. */
const WAITS: Record<WorkKind, string> = {
  'automatic-moves': 'x x x x x . x x',
  placement: 'x x x x x x x x',
  'requested-moves': '. . . . . . . .',
  'size-split': 'x x x . . x . .',
  'heat-split': 'x x x x x x x x',
  'requested-split': '. . . . . . . .',
  doubling: 'x x . . . . . .',
  recall: '. . . . . . . .',
  replicas: '. . . . . . . .',
};

test.each(Object.entries(WAITS) as [WorkKind, string][])('%s waits for: %s', (kind, row) => {
  expect(conflictOf(kind, viewWith({}))).toBeUndefined();
  expect(Object.values(STATES).map((view) => conflictOf(kind, view))).toEqual(
    Object.keys(STATES).map((conflict, at) => (row.split(' ')[at] === 'x' ? conflict : undefined)),
  );
});
