import { type Reader, resultOf, resultsOf, type Start, type Task } from '@flotilla/base';
import {
  backupLimits,
  type ClusterConfig,
  type JournalEntry,
  type JournalRange,
  type JournalReport,
  type JournalRequest,
  type JournalState,
  JournalStep,
  journalPieces,
  journalReport,
} from '@flotilla/wire';
import type { ClientCore } from '../client-core.ts';
import { type ClientFailure, failure } from '../failure.ts';
import { type Answer, GroupCalls } from '../instant/group-call.ts';
import {
  type Answers,
  askGroups,
  groupsWithShards,
  holdAndConfirm,
  notServedText,
  STEP_MS,
} from '../instant/round.ts';
import { clusterTimeOf } from './cluster-time.ts';
import { archiverReplaced, journalLost } from './failures.ts';
import { hasDoubled, missingShards } from './reported-shards.ts';

const READ_MS = 15_000;
/** How often, and at which interval, a read looks for a shard that has moved. */
const SEARCHES_MAX = 20;
const SEARCH_MS = 100;
/** The limit on a hold doubles after a point that was not confirmed, and shrinks slowly after one that was. */
const HOLD_MS_MIN = 50;
const HOLD_DECAY = 0.95;
/** The largest random part of an archiver's number, which separates archivers that start together. */
const NUMBER_SPREAD = 2 ** 24;
const DOUBLING = 'the shard count is doubling; see `flotilla status`';

/** What all groups reported in one step. */
export interface JournalSurvey {
  /** Indexed by shard number. */
  readonly shards: readonly (JournalState & { readonly gid: number })[];
  /** The earliest log time among the shards. For a confirmed point, this is its instant. */
  readonly time: number;
  /** The highest values among the groups. */
  readonly configNumber: number;
  readonly archivedAt: number;
}

/** The steps of one archiver (docs/internals/backups.md#restore-points). After a failure, each can be repeated. */
export class Journals {
  readonly #core: ClientCore;
  readonly #calls: GroupCalls;
  readonly #acknowledgements: GroupCalls;
  readonly #removeListener: () => void;
  /** 0 until this archiver takes over. */
  #archiver = 0;
  #holdMs = HOLD_MS_MIN;
  /** By shard, the group that served it in the latest report. */
  #gids: readonly number[] = [];
  /** The groups that answered for that report, including the targets of moves. */
  #reporters: readonly number[] = [];
  #ended: ClientFailure | undefined;
  #isClosed = false;
  /** The latest time that all groups have accepted in an acknowledgement. */
  acknowledgedAt = 0;

  constructor(core: ClientCore) {
    this.#core = core;
    this.#calls = new GroupCalls(core);
    this.#acknowledgements = new GroupCalls(core);
    this.#removeListener = core.onClosed(() => this.close());
  }

  /** Fails all current and later steps. The journals stay open for the next archiver. */
  close(): void {
    this.#isClosed = true;
    this.interrupt();
    this.#removeListener();
    this.#acknowledgements.cancel(this.#ended);
  }

  /** Like `close`, but a point that is being stored can still be acknowledged. */
  interrupt(): void {
    this.#ended ??= failure('closed', 'the client was closed');
    this.#calls.cancel(this.#ended);
  }

  /** Asks the leaders for their shards, and wakes no group. `archivedAt` tells them until when the last point was current. */
  *survey(archivedAt = 0): Task<Answer<JournalSurvey>> {
    const core = this.#core;
    const unrouted = yield* this.#awaitRoutes();
    if (unrouted !== undefined) return { failure: unrouted };
    const surveyed = yield* this.#report(groupsWithShards(core.routes.config as ClusterConfig), {
      step: JournalStep.survey,
      archiver: this.#archiver,
      archivedAt,
    });
    // Checked last, because the calls reopen lost connections, over which the end of a doubling is announced.
    const isDoubling = core.routes.config?.extensions?.doubling !== undefined;
    return isDoubling && surveyed.failure === undefined ? unavailable(DOUBLING) : surveyed;
  }

  /** Returns the time of the cluster if it is a primary and any group serves a shard, also during a doubling. It wakes no group. */
  *probe(): Task<number | undefined> {
    if ((yield* this.#awaitRoutes()) !== undefined) return undefined;
    const { routes } = this.#core;
    const request = { step: JournalStep.survey, archiver: 0, archivedAt: 0 };
    const gids = new Set(routes.config?.shards.map(({ owner }) => owner).filter((gid) => gid !== 0));
    const { reports } = yield* askGroups([...gids], this.#step(request));
    const shards = [...reports.values()].flatMap((report) => report.shards);
    const role = routes.config?.extensions?.standby?.role ?? 'primary';
    return role === 'primary' && shards.length > 0 ? clusterTimeOf(shards) : undefined;
  }

  *#awaitRoutes(): Task<ClientFailure | undefined> {
    const core = this.#core;
    return (
      this.#ended ??
      (yield* resultOf<ClientFailure | undefined>((done) => core.whenRouted(core.deadlineMs(STEP_MS), done)))
    );
  }

  /** Replaces any other archiver, and starts the journals that are closed. Every change after the result is recorded. */
  open(): Task<Answer<JournalSurvey>> {
    return this.#takeOver(JournalStep.open);
  }

  /** Closes the journals, after a survey. Their archiver can take no further point, but can acknowledge its last one. */
  *drop(): Task {
    yield* this.#propose([...new Set(this.#gids)].map((gid) => [gid, { step: JournalStep.drop }]));
  }

  /** Replaces any other archiver, and discards the journals. */
  stop(): Task<Answer<JournalSurvey>> {
    return this.#takeOver(JournalStep.stop);
  }

  *#takeOver(step: (typeof JournalStep)['open' | 'stop']): Task<Answer<JournalSurvey>> {
    const surveyed = yield* this.survey();
    if (surveyed.failure !== undefined) return surveyed;
    const highest = Math.max(...surveyed.value.shards.map(({ archiver }) => archiver));
    this.#archiver ||= highest + 1 + this.#core.ports.random.below(NUMBER_SPREAD);
    const archiver = this.#archiver;
    const failed = yield* this.#propose([...new Set(this.#gids)].map((gid) => [gid, { step, archiver }]));
    if (failed !== undefined) return { failure: failed };
    const result = yield* this.#report(this.#reporters, { step: JournalStep.confirm });
    if (result.failure !== undefined) return result;
    const missed = result.value.shards.find(
      (each) => each.archiver !== archiver || each.isOpen !== (step === JournalStep.open),
    );
    return missed === undefined
      ? result
      : unavailable(`shard ${missed.shard} is being moved, split or restored`);
  }

  /** Finds one instant of all shards, after a survey. */
  *point(): Task<Answer<JournalSurvey>> {
    const { confirmed, change } = yield* holdAndConfirm(this.#reporters, {
      hold: this.#step({ step: JournalStep.pause, holdMs: Math.round(this.#holdMs) }),
      confirm: this.#step({ step: JournalStep.confirm }),
      positionOf: ({ isOpen, position, divisions }) => `${isOpen} ${position} ${divisions}`,
    });
    const point = this.#surveyOf(confirmed);
    if (point.failure !== undefined) return point;
    const closed = point.value.shards.find(({ isOpen }) => !isOpen);
    if (closed !== undefined) return { failure: journalLost(closed.shard) };
    const holdMs = (change === undefined ? HOLD_DECAY : 2) * this.#holdMs;
    this.#holdMs = Math.min(backupLimits.hold, Math.max(HOLD_MS_MIN, holdMs));
    return change === undefined ? point : unavailable(change);
  }

  /** Returns the bytes of each range of one of `journalReads`. It follows shards that have moved. */
  *read(ranges: readonly JournalRange[]): Task<Answer<readonly Uint8Array[]>> {
    const found = new Map<JournalRange, Uint8Array>();
    for (let searches = 0; ; searches++) {
      const parts = this.#byGroup(ranges.filter((range) => !found.has(range)));
      const answers = yield* resultsOf(
        parts.map(([gid, own]) =>
          this.#call(gid, { step: JournalStep.read, ranges: own }, journalPieces.read, READ_MS),
        ),
      );
      for (const [part, answer] of answers.entries()) {
        if (answer.failure !== undefined) return answer;
        for (const [at, range] of parts[part]?.[1].entries() ?? []) {
          const piece = answer.value[at];
          if (piece?.kind === 'lost') return { failure: journalLost(range.shard) };
          if (piece?.kind === 'found' && piece.bytes.length === range.bytes) found.set(range, piece.bytes);
        }
      }
      const missing = ranges.filter((range) => !found.has(range));
      if (missing.length === 0) return { value: ranges.map((range) => found.get(range) as Uint8Array) };
      if (searches === SEARCHES_MAX) return unavailable(notServedText(missing.map(({ shard }) => shard)));
      if (searches > 0) yield* resultOf((done) => this.#core.ports.timers.set(SEARCH_MS, done));
      yield* this.survey();
    }
  }

  /**
   * Lets the shards delete their journals up to a point, which must be durable. `archivedAt` is its time, or 0 if it cannot be
   * restored yet. The next call makes up for one that fails.
   */
  *acknowledge({ shards }: JournalSurvey, archivedAt: number): Task {
    // Shard 0 always takes part, so that the time is recorded.
    const advanced = shards.filter(({ shard, floor, position }) => shard === 0 || position > floor);
    const head = {
      step: JournalStep.acknowledge,
      archiver: this.#archiver,
      archivedAt,
    };
    const failed = yield* this.#propose(
      this.#byGroup(advanced).map(([gid, positions]) => [gid, { ...head, positions }]),
    );
    if (failed === undefined) this.acknowledgedAt = archivedAt;
  }

  *#propose(
    entries: readonly (readonly [gid: number, entry: JournalEntry])[],
  ): Task<ClientFailure | undefined> {
    const answers = yield* resultsOf(entries.map(([gid, entry]) => this.#call(gid, entry, () => undefined)));
    return answers.find((answer) => answer.failure !== undefined)?.failure;
  }

  *#report(gids: readonly number[], request: JournalRequest): Task<Answer<JournalSurvey>> {
    return this.#surveyOf(yield* askGroups(gids, this.#step(request)));
  }

  #step(request: JournalRequest): (gid: number) => Start<Answer<JournalReport>> {
    return (gid) => this.#call(gid, request, journalReport.read);
  }

  /** Succeeds if every shard is reported. The other group of a move need not answer. */
  #surveyOf({ reports, copies, failures: [failed] }: Answers<JournalReport>): Answer<JournalSurvey> {
    const groups = [...reports.values()];
    const isLater = ({ archiver }: JournalState): boolean => archiver > this.#archiver;
    if (this.#archiver !== 0 && groups.some(({ shards }) => shards.some(isLater)))
      return { failure: archiverReplaced() };
    const shards: JournalSurvey['shards'][number][] = [];
    for (const copy of copies)
      if (copy.revision >= (shards[copy.shard]?.revision ?? 0)) shards[copy.shard] = copy;
    const config = this.#core.routes.config as ClusterConfig;
    const reported = shards.filter(() => true);
    if (hasDoubled(config, reported)) return unavailable(DOUBLING);
    const missing = missingShards(config, reported);
    if (missing.length > 0)
      return failed === undefined ? unavailable(notServedText(missing)) : { failure: failed };
    this.#gids = shards.map(({ gid }) => gid);
    this.#reporters = [...reports.keys()];
    const configNumber = Math.max(...groups.map((report) => report.configNumber));
    const archivedAt = Math.max(...groups.map((report) => report.archivedAt));
    return { value: { shards, configNumber, archivedAt, time: clusterTimeOf(shards) } };
  }

  #byGroup<T extends { readonly shard: number }>(items: readonly T[]): [gid: number, items: T[]][] {
    const groups = new Map<number, T[]>();
    for (const item of items) {
      const gid = this.#gids[item.shard] ?? 0;
      if (!groups.has(gid)) groups.set(gid, []);
      groups.get(gid)?.push(item);
    }
    return [...groups];
  }

  #call<T>(
    gid: number,
    journal: JournalRequest,
    decode: (from: Reader) => T,
    timeoutMs: number = STEP_MS,
  ): Start<Answer<T>> {
    return (done) => {
      const options = { gid, request: { journal }, timeoutMs, decode };
      if (journal.step === JournalStep.acknowledge && !this.#isClosed)
        this.#acknowledgements.start(options, done);
      else if (this.#ended !== undefined) done({ failure: this.#ended });
      else this.#calls.start(options, done);
    };
  }
}

function unavailable(message: string): Answer<never> {
  return { failure: failure('unavailable', message) };
}
