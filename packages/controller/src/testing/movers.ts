import { must } from '@flotilla/base';
import { MovePhase } from '@flotilla/wire';
import type { MoveEnd, ReportedMove } from '../command.ts';
import type { ControllerBench } from './bench.ts';

/**
 * Models the data groups' side of moves. Each move is decided once, in the log of its source (or of its
 * target if it has no source). Reports of the decision may be delayed, duplicated and reordered.
 */
interface Course {
  readonly shard: number;
  readonly moveId: number;
  readonly source: number;
  readonly target: number;
  state: 'open' | 'frozen' | 'active' | 'closed';
}

export class Movers {
  readonly #bench: ControllerBench;
  readonly #courses = new Map<string, Course>();
  /** The serving group of each shard; 0 if the shard is unassigned or frozen. */
  readonly serving: number[];

  constructor(bench: ControllerBench) {
    this.#bench = bench;
    this.serving = bench.config.shards.map(() => 0);
  }

  /**
   * Advances a move by one step. With `isEager`, the driver has not seen a cancellation. Returns false if no
   * move is open.
   */
  advance(shard: number, isEager: boolean): boolean {
    const course = this.#course(shard);
    if (course === undefined) return false;
    const isCancelling = this.#bench.config.shards[shard]?.intent?.phase === MovePhase.cancelling;
    if (course.state === 'open') {
      if (isCancelling && !isEager) course.state = 'closed';
      else if (course.source === 0) this.#activate(course);
      else {
        course.state = 'frozen';
        this.serving[shard] = 0;
      }
    } else if (course.state === 'frozen') this.#activate(course);
    return true;
  }

  #activate(course: Course): void {
    course.state = 'active';
    this.serving[course.shard] = course.target;
  }

  /** Returns all valid reports of one kind, including those of finished moves. */
  facts(kind: MoveEnd): readonly ReportedMove[] {
    const states = { done: ['active'], cancelled: ['closed'], tooLate: ['frozen', 'active'] };
    return [...this.#courses.values()].filter(({ state, source }) =>
      kind === 'tooLate' && source === 0 ? state === 'active' : states[kind].includes(state),
    );
  }

  #course(shard: number): Course | undefined {
    const { owner, intent } = must(this.#bench.config.shards[shard], 'only shards that exist move');
    if (intent === undefined) return undefined;
    const { moveId, target } = intent;
    const key = `${moveId} ${shard}`;
    const known = this.#courses.get(key);
    if (known !== undefined) return known;
    const course: Course = { shard, moveId, source: owner, target, state: 'open' };
    this.#courses.set(key, course);
    return course;
  }
}
