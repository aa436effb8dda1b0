import { changeOf } from '../named/mutant.ts';
import { type Row, type Sabotage, type Script, sabotagesOf } from './sabotage.ts';

const jump = changeOf('testkit/user/jump.ts');
const tests: Script = { test: 'packages/testkit/src/user/jump.integration.test.ts' };

const rows: readonly Row[] = [
  [
    'jump-passes-occurrences',
    'a jump stops at each occurrence of a schedule',
    ['runs each occurrence'],
    tests,
    changeOf('client/queue/schedules/schedule.ts')('= step.dueAt;', '= Number.POSITIVE_INFINITY;'),
  ],
  [
    'jump-skips-during-a-job',
    'no time is skipped while a job runs',
    ['waits for a job'],
    tests,
    jump('planner.hasRunningJobs()', 'false'),
  ],
  [
    'jump-lets-feeds-expire',
    'a jump lets watches renew their feeds',
    ['keeps a watch'],
    tests,
    jump('if (watches <= own) return', 'if (true) return'),
  ],
];

/** A jump of the test kit has the effects of the time that it skips. */
export const jumps: readonly Sabotage[] = sabotagesOf(rows);
