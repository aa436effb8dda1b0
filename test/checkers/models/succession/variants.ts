import type { Patch } from '../../../support/patches.ts';
import type { FaultyVariant } from '../search-spec.ts';

function inState(find: string, replace: string): Patch[] {
  return [{ file: 'packages/client/src/admin/backup/succession/state.ts', find, replace }];
}

function inCommands(find: string, replace: string): Patch[] {
  return [{ file: 'test/checkers/models/succession/commands.ts', find, replace }];
}

export const variants: readonly FaultyVariant[] = [
  {
    name: 'every-takeover-closes',
    rule: 'only an explicit takeover closes a cluster',
    harm: 'primary closed',
    bounds: 'drill',
    patches: inState('&& state.takeover.isExplicit', ''),
  },
  {
    name: 'one-period',
    rule: 'a record of an earlier period has no effect',
    harm: 'primary closed',
    bounds: 'drill',
    patches: inState('time >= since && ', ''),
  },
  {
    name: 'conflict-obeyed',
    rule: 'a conflict proves nothing',
    harm: 'lost write',
    bounds: 'undo',
    patches: inState('!records.every((other) => agree(record, other))', 'false'),
  },
  {
    name: 'loser-cancels-fence',
    rule: 'overlapping takeovers close the former primary',
    harm: 'two primaries',
    bounds: 'overlap',
    patches: inState('return state.fence;', 'return undefined;'),
  },
  {
    name: 'undo-does-not-dispute',
    rule: 'a takeover that conflicts with an undo closes nothing',
    harm: 'primary closed',
    bounds: 'takeovers',
    patches: inState("last.every(({ kind }) => kind === 'takeover')", 'true'),
  },
  {
    name: 'undo-lists-once',
    rule: 'an undo lists after it has written',
    harm: 'lost write',
    bounds: 'undo',
    patches: inCommands("['lists again', () => !mayBeReplaced(current())],", ''),
  },
  {
    name: 'promotion-lists-once',
    rule: 'a promotion lists after it has written',
    harm: 'two primaries',
    bounds: 'rivals',
    patches: inCommands('isSwitch() && promote(true)', 'promote(true)'),
  },
  {
    name: 'drill-becomes-primary',
    rule: 'a lossy promotion without a takeover is a drill',
    harm: 'two primaries',
    bounds: 'rivals',
    patches: [
      {
        file: 'packages/client/src/admin/standby/promotion-decision.ts',
        find: "isLossless ? 'switch' : 'drill'",
        replace: "'switch'",
      },
    ],
  },
  {
    name: 'claim-not-checked',
    rule: 'the record of a replaced demotion does not follow the undo',
    harm: 'lost write',
    bounds: 'undo',
    patches: inCommands("['checks its claim', hasClaim],", ''),
  },
];
