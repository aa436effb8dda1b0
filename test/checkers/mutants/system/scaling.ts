import { changeOf } from '../named/mutant.ts';
import { type Row, type Sabotage, type Script, sabotagesOf } from './sabotage.ts';

const redundancy = changeOf('wire/config/redundancy.ts');

const missingVoters: Script = { test: 'test/store/placement/missing-voters.test.ts' };

const rows: readonly Row[] = [
  [
    'scale-takes-single-replicas-for-a-choice',
    'the replica counts of a cluster that began on one store are not a choice',
    ['voters of the controller alone'],
    missingVoters,
    redundancy('Math.min(controller.founders.length, controller.replicas.length)', 'controller.replicas.length'),
  ],
  [
    'scale-spreads-single-replicas',
    'a new group gets three voters if there are three stores',
    ['a chosen single replica'],
    missingVoters,
    changeOf('client/admin/scale/goal.ts')('Math.min(REDUNDANT_VOTERS, wanted.length)', '1'),
  ],
];

export const scaling: readonly Sabotage[] = sabotagesOf(rows);
