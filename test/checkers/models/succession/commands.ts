import type {
  Statement,
  SuccessionRecord,
} from '../../../../packages/client/src/admin/backup/succession/record.ts';
import {
  entriesOf,
  fencingTakeover,
  isDemotedAt,
  mayBeReplaced,
  type SuccessionState,
  stateBefore,
  stateOf,
  takeoverBy,
} from '../../../../packages/client/src/admin/backup/succession/state.ts';
import { decidePromotion } from '../../../../packages/client/src/admin/standby/promotion-decision.ts';
import type { Command, Standby } from './bounds.ts';

/** The steps of the commands, which decide with the real functions. The primary has one shard, and its data is a count of writes. */

export const PERIOD = { since: 10 } as const;
const POINT = { id: '', time: PERIOD.since } as const;
/** The primary was replaced once before, and has been promoted again. */
const EARLIER: SuccessionRecord = {
  name: '',
  tag: 'earlier',
  time: 1,
  predecessors: [],
  kind: 'takeover',
  successorId: 'Z',
  isExplicit: true,
};

export interface Run {
  step: number;
  claim: number;
  data: number;
  /** The tags of its last listing. */
  seen: string[];
}

export interface State {
  isOpen: boolean;
  claim: number;
  writes: number;
  runs: Run[];
  /** By the number of the command that wrote it. `site` is where it is visible. */
  records: Record<string, { record: SuccessionRecord; site: 'primary' | 'standby' | 'both' }>;
  /** `missedUndo`: the last listing had an undo that none of its demotions knew. */
  promoted: Record<Standby, { data: number; isLossless: boolean; missedUndo: boolean } | null>;
  /** The listing from which the archiver demoted its cluster. */
  fencedBy: string[] | null;
}

export function recordsOf({ records }: State, tags: readonly string[]): SuccessionRecord[] {
  return [EARLIER, ...tags.flatMap((tag) => records[tag]?.record ?? [])];
}

/** A step changes the state, and returns false to end its command. */
type Step = readonly [words: string, run: () => unknown];

export function stepsOf(state: State, run: Run, at: number, command: Command, hasCopy: boolean): Step[] {
  const [kind, standby = 'B'] = command;
  const site = command.length === 1 ? 'primary' : 'standby';
  const read = (): SuccessionRecord[] => {
    run.seen = Object.keys(state.records).filter((tag) =>
      [site, 'both'].includes(state.records[tag]?.site ?? ''),
    );
    return recordsOf(state, run.seen);
  };
  const current = (): SuccessionState => stateOf(read(), PERIOD);
  const add = (statement: Statement): void => {
    const predecessors = entriesOf(recordsOf(state, run.seen), PERIOD).map(({ tag }) => tag);
    const record = { ...statement, name: `${at}`, tag: `${at}`, time: PERIOD.since, predecessors };
    state.records[at] = { record, site: hasCopy ? site : 'both' };
    run.seen = [];
  };
  const claim = (isOpen: boolean): void => {
    [state.isOpen, state.claim, run.claim] = [isOpen, at + 1, at + 1];
  };
  const hasClaim = (): boolean => state.claim === run.claim;
  /** The operator accepts a loss, but does not take over. A drill adds no record, and is no primary. */
  const isSwitch = (): boolean => {
    const isLossless = isDemotedAt(stateBefore(read(), PERIOD, standby), PERIOD.since, `${run.data}`);
    const facts = {
      state: 'standby',
      sourceClusterId: 'A',
      point: POINT,
      pendingPoints: 0,
      isLossless,
    } as const;
    return decidePromotion(facts, { acceptLoss: true }).kind === 'switch';
  };
  const promote = (isLossless: boolean): void => {
    const listed = recordsOf(state, run.seen);
    const known = listed.flatMap((each) => (each.kind === 'demotion' ? each.predecessors : []));
    const missedUndo = listed.some((each) => each.kind === 'undo' && !known.includes(each.tag));
    state.promoted[standby] ??= { data: run.data, isLossless, missedUndo };
  };
  const load = (): void => {
    run.data = state.writes;
  };
  const reclaim: Step = ['claims the closed primary', () => !state.isOpen && claim(false)];
  const open: Step = ['opens the primary', () => hasClaim() && claim(true)];
  const addUndo: Step = ['adds its record', () => add({ kind: 'undo' })];
  switch (kind) {
    case 'demote':
      return [
        ['closes the primary', () => [claim(false), load()]],
        ['lists for a demotion', () => !mayBeReplaced(current())],
        ['checks its claim', hasClaim],
        [
          'adds its record',
          () => add({ kind: 'demotion', point: { time: PERIOD.since }, positionsSha256: `${run.data}` }),
        ],
      ];
    case 'undo':
      return [
        reclaim,
        ['lists', () => !mayBeReplaced(current())],
        addUndo,
        ['lists again', () => !mayBeReplaced(current())],
        open,
      ];
    case 'forced undo':
      return [['claims', () => claim(state.isOpen)], ['lists', read], addUndo, open];
    case 'unrecorded undo':
      return [reclaim, open];
    case 'archiver': {
      const close = (): void => {
        claim(false);
        state.fencedBy = run.seen;
      };
      return [
        ['lists', () => state.isOpen && fencingTakeover(current()) !== undefined],
        ['demotes the primary', close],
      ];
    }
    case 'promote':
      return [
        ['applies a point', load],
        ['lists', isSwitch],
        ['adds its record', () => add({ kind: 'takeover', successorId: standby, isExplicit: false })],
        ['lists again and opens', () => isSwitch() && promote(true)],
      ];
    case 'take over':
      return [
        ['lists', () => !mayBeReplaced(current())],
        ['adds its record', () => add({ kind: 'takeover', successorId: standby, isExplicit: true })],
        ['lists again and opens', () => takeoverBy(current(), standby) !== undefined && promote(false)],
      ];
  }
}
