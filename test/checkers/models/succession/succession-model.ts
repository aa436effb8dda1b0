import { must } from '@flotilla/base';
import {
  fencingTakeover,
  mayBeReplaced,
  stateOf,
} from '../../../../packages/client/src/admin/backup/succession/state.ts';
import type { Fault } from '../search.ts';
import type { Transition, TransitionModel } from '../transition-world.ts';
import type { Bounds, Command } from './bounds.ts';
import { PERIOD, type Run, recordsOf, type State, stepsOf } from './commands.ts';

const STARTED: Run = { step: 0, claim: 0, data: 0, seen: [] };
const ENDED: Run = { ...STARTED, step: -1 };

/** A primary, two standbys and their succession records (docs/internals/standby.md#succession-records). A command that crashes takes no further step. */
export class SuccessionModel implements TransitionModel<State> {
  readonly initial: State;
  readonly #bounds: Bounds;

  constructor(bounds: Bounds) {
    this.#bounds = bounds;
    const runs = bounds.commands.map(() => STARTED);
    this.initial = {
      isOpen: true,
      claim: 0,
      writes: 0,
      runs,
      records: {},
      promoted: { B: null, C: null },
      fencedBy: null,
    };
  }

  *transitions(state: State): Iterable<Transition<State>> {
    const { commands, hasCopy } = this.#bounds;
    if (state.isOpen && state.writes === 0) yield ['a client writes', () => ({ ...state, writes: 1 })];
    for (const [tag, { record, site }] of Object.entries(state.records)) {
      if (site === 'both') continue;
      const records: State['records'] = { ...state.records, [tag]: { record, site: 'both' } };
      yield [`record ${tag} is copied`, () => ({ ...state, records })];
    }
    for (const [at, command] of commands.entries()) {
      const run = { ...must(state.runs[at], 'a run') };
      if (run.step === ENDED.step) continue;
      const next = { ...state, records: { ...state.records }, promoted: { ...state.promoted } };
      const steps = stepsOf(next, run, at, command, hasCopy);
      const [words, step] = must(steps[run.step++], 'a step');
      const hasEnded = step() === false || run.step === steps.length;
      next.runs = state.runs.with(at, hasEnded ? ENDED : run);
      yield [`${command.join(' ')} (${at}) ${words}`, () => next];
    }
  }

  fault(state: State): Fault | undefined {
    const { isOpen, writes, records, fencedBy } = state;
    const promoted = Object.values(state.promoted).filter((each) => each !== null);
    if (fencedBy !== null && !this.#isOrdered(state, fencedBy))
      return {
        what: 'the archiver obeyed no explicit takeover, or one that an undo disputes',
        harm: 'primary closed',
      };
    // With a forced undo, the operator states that the successor is stopped.
    if (Object.keys(records).some((tag) => this.#bounds.commands[Number(tag)]?.[0] === 'forced undo'))
      return undefined;
    if (promoted.length > 1) return { what: 'both standbys took over', harm: 'two primaries' };
    const [successor] = promoted;
    if (successor === undefined) return undefined;
    const recorded = stateOf(recordsOf(state, Object.keys(records)), PERIOD);
    if (!mayBeReplaced(recorded)) return { what: 'the records hide a takeover', harm: 'two primaries' };
    if (!successor.isLossless && isOpen && !this.#has('undo') && fencingTakeover(recorded) === undefined)
      return { what: 'a rival has cancelled the fence of a takeover', harm: 'two primaries' };
    if (!successor.isLossless || this.#has('unrecorded undo')) return undefined;
    // An undo and a promotion that use different copies cannot exclude each other.
    if (this.#bounds.hasCopy ? successor.missedUndo : isOpen || writes !== successor.data)
      return { what: 'a promotion claims no loss, but the demotion was undone', harm: 'lost write' };
    return undefined;
  }

  describe(state: State): string[] {
    return [JSON.stringify(state)];
  }

  #has(kind: Command[0]): boolean {
    return this.#bounds.commands.some((command) => command[0] === kind);
  }

  /** Whether a listing has the record of a `take over`, and takeovers that knew all its other records. */
  #isOrdered({ records }: State, tags: readonly string[]): boolean {
    const isTakeover = (tag: string): boolean => records[tag]?.record.kind === 'takeover';
    const last = tags.filter((tag) => !tags.some((later) => precedes(records, tag, later)));
    return (
      last.every(isTakeover) && last.some((tag) => this.#bounds.commands[Number(tag)]?.[0] === 'take over')
    );
  }
}

function precedes(records: State['records'], earlier: string, tag: string): boolean {
  return (
    records[tag]?.record.predecessors.some((each) => each === earlier || precedes(records, earlier, each)) ===
    true
  );
}
