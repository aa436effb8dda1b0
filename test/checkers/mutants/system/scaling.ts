import { changeOf } from '../named/mutant.ts';
import { type Row, type Sabotage, type Script, sabotagesOf } from './sabotage.ts';

const redundancy = changeOf('wire/config/redundancy.ts');
const leases = changeOf('store/admin/scale-leases.ts');
const run = changeOf('client/admin/scale/run.ts');

const overlapping: Script = { test: 'test/store/placement/overlapping-scales.integration.test.ts' };
const missingVoters: Script = { test: 'test/store/placement/missing-voters.test.ts' };

const rows: readonly Row[] = [
  [
    'scale-takes-single-replicas-for-a-choice',
    'the replica counts of a cluster that began on one store are not a choice',
    ['voters of the controller alone'],
    missingVoters,
    redundancy(
      'Math.min(controller.founders.length, controller.replicas.length)',
      'controller.replicas.length',
    ),
  ],
  [
    'scale-spreads-single-replicas',
    'a new group gets three voters if there are three stores',
    ['a chosen single replica'],
    missingVoters,
    changeOf('client/admin/scale/goal.ts')('Math.max(usual, usefulVoters(config, wanted))', 'usual'),
  ],
  [
    'scale-lease-not-renewed',
    'a run renews its lease for as long as it lasts',
    ['overlapping runs all finish'],
    overlapping,
    run('await withLease(() => observe(call))', 'await observe(call).catch(tolerate)'),
  ],
  [
    'scale-lease-forgotten-by-a-new-leader',
    'a new leader grants no lease while one of its predecessor may last',
    ['a run keeps the lease'],
    overlapping,
    leases('config().groups.length === 0', 'config().groups.length >= 0'),
  ],
  [
    'scale-lease-not-released',
    'a run that ends releases its lease',
    ['a run can be repeated'],
    overlapping,
    run('await lease.release();', ''),
  ],
];

export const scaling: readonly Sabotage[] = sabotagesOf(rows);
