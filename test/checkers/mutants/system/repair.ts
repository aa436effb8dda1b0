import { changeOf } from '../named/mutant.ts';
import { type Row, type Sabotage, type Script, sabotagesOf, type World } from './sabotage.ts';

const driver = changeOf('store/repair/repair-driver.ts');
const plan = changeOf('store/repair/repair-plan.ts');
const step = changeOf('store/placement/member-step.ts');
const repair = changeOf('controller/membership/repair.ts');
const replacements = changeOf('controller/membership/replacements.ts');

/** Five stores under light load. Groups are resized, and stores stay down until they are replaced. */
const repairing: World = { seconds: 10, stores: 5, clients: 1, thinkMs: 200, repairPercent: 100 };

const selfRepair: Script = { test: 'test/store/membership/self-repair.integration.test.ts' };
const replicaCount: Script = { test: 'test/store/membership/replica-count.integration.test.ts' };
const decisions: Script = { test: 'packages/store/src/repair/repair-plan.test.ts' };

const rows: readonly Row[] = [
  [
    'resize-removal-reported-early',
    'a removal is reported only when the log of the group says so',
    ['membership', 'liveness'],
    repairing,
    step('isRemoval ? !confState.voters.includes(remove) :', 'isRemoval ||'),
  ],
  [
    'resize-stops-after-one-step',
    'a group continues until it has reached its target',
    ['liveness'],
    repairing,
    replacements('targets.has(gid) ||', "(targets.has(gid) && config.cause.startsWith('se')) ||"),
  ],
  [
    'resize-removal-without-a-quorum',
    'a voter is removed only while a quorum of the others responds',
    ['a removal waits'],
    replicaCount,
    step('.length <= remaining.length) return WAIT;', '.length < 0) return WAIT;'),
  ],
  [
    'repair-after-short-outages',
    'downtime starts again when a store has been reachable',
    ['a store that returns briefly'],
    selfRepair,
    driver(
      'if (down.length === 0 && this.#options.proven(config).length === 0) return this.#reset([]);',
      'if (down.length === 0) return undefined;',
    ),
  ],
  [
    'repair-by-a-new-leader',
    'a store counts downtime only while it leads the controller',
    ['repair'],
    repairing,
    driver(
      'if (replica?.isServing !== true || replica.raft.term !== this.#term) {',
      'if (replica === undefined) {',
    ),
  ],
  [
    'repair-during-maintenance',
    'maintenance mode suspends self-repair',
    ['repair'],
    repairing,
    repair('replaceAfterMs === 0 || maintenance ?', 'replaceAfterMs === 0 ?'),
  ],
  [
    'repair-in-a-widespread-outage',
    'self-repair is suspended while many stores are down',
    ['repair'],
    repairing,
    plan('return inUse > 1 &&', 'return inUse > 9 &&'),
  ],
  [
    'repair-never-proposed',
    'the replicas of a store that stays down are rebuilt',
    ['liveness'],
    repairing,
    driver('      propose(command);\n', ''),
  ],
  [
    'repair-of-a-running-store',
    'a store that answers through another store is not down',
    ['only the leader cannot reach'],
    selfRepair,
    driver('      this.#downtime.answered(storeId);\n', ''),
  ],
  [
    'repair-without-a-quorum',
    'a group without a quorum is not changed',
    ['without a quorum'],
    decisions,
    plan(
      "hasQuorum ? chooseTarget(facts, group, from, candidates, data) : 'quorum'",
      'chooseTarget(facts, group, from, candidates, data)',
    ),
  ],
];

/** Replica counts and self-repair. */
export const repairs: readonly Sabotage[] = sabotagesOf(rows);
