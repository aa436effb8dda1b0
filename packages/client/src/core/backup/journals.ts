import { formatList, type Reader, resultOf, resultsOf, type Start, type Task } from '@flotilla/base';
import {
  backupLimits,
  type ClusterConfig,
  type JournalEntry,
  type JournalRange,
  type JournalRequest,
  type JournalState,
  JournalStep,
  journalPieces,
  journalReport,
} from '@flotilla/wire';
import type { ClientCore } from '../client-core.ts';
import { type ClientFailure, failure } from '../failure.ts';
import { clusterTimeOf } from './cluster-time.ts';
import { archiverReplaced, journalLost } from './failures.ts';
import { type Answer, GroupCalls } from './group-call.ts';
import { hasDoubled, missingShards } from './reported-shards.ts';

/** The time limit of one step in one group. */
const STEP_MS = 3_000;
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

/** The steps of one archiver (decision 132). After a failure, each can be repeated. */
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
    const config = core.routes.config as ClusterConfig;
    const gids = config.shards
      .flatMap(({ owner, intent }) => [owner, intent?.target ?? 0])
      .filter((gid) => gid !== 0);
    const surveyed = yield* this.#report(gids, {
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
    const gids = new Set(routes.config?.shards.map(({ owner }) => owner).filter((gid) => gid !== 0));
    const request = { step: JournalStep.survey, archiver: 0, archivedAt: 0 };
    const answers = yield* resultsOf([...gids].map((gid) => this.#call(gid, request, journalReport.read)));
    const shards = answers.flatMap((answer) => (answer.failure === undefined ? answer.value.shards : []));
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

  /**
   * Finds one instant of all shards, after a survey. The leaders pause and report their positions, and a linearizable read then
   * returns them again. Positions never decrease. If none has changed, all shards were at them between the two steps.
   */
  *point(): Task<Answer<JournalSurvey>> {
    const gids = this.#reporters;
    const paused = yield* this.#report(gids, { step: JournalStep.pause, holdMs: Math.round(this.#holdMs) });
    // Confirm even after a failed pause, because this step lets the writes of the other groups continue.
    const confirmed = yield* this.#report(gids, { step: JournalStep.confirm });
    if (paused.failure !== undefined) return paused;
    if (confirmed.failure !== undefined) return confirmed;
    for (const { shard, position, isOpen, divisions } of confirmed.value.shards) {
      const before = paused.value.shards[shard];
      if (!isOpen) return { failure: journalLost(shard) };
      if (before?.isOpen === true && position === before.position && divisions === before.divisions) continue;
      this.#holdMs = Math.min(backupLimits.hold, 2 * this.#holdMs);
      return unavailable(`shard ${shard} was written before all groups had answered`);
    }
    this.#holdMs = Math.max(HOLD_MS_MIN, HOLD_DECAY * this.#holdMs);
    return confirmed;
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
      if (searches === SEARCHES_MAX) return notServed(missing.map(({ shard }) => shard));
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

  /** Succeeds if every shard is reported. The other group of a move need not answer. */
  *#report(groups: readonly number[], request: JournalRequest): Task<Answer<JournalSurvey>> {
    const gids = [...new Set(groups)];
    const answers = yield* resultsOf(gids.map((gid) => this.#call(gid, request, journalReport.read)));
    const shards: JournalSurvey['shards'][number][] = [];
    const imports = new Set(
      answers
        .flatMap((answer) => (answer.failure === undefined ? answer.value.imports : []))
        .map(({ shard, moveId }) => `${shard} ${moveId}`),
    );
    const survey = { shards, configNumber: 0, archivedAt: 0 };
    for (const [at, answer] of answers.entries()) {
      if (answer.failure !== undefined) continue;
      survey.configNumber = Math.max(survey.configNumber, answer.value.configNumber);
      survey.archivedAt = Math.max(survey.archivedAt, answer.value.archivedAt);
      for (const state of answer.value.shards) {
        if (this.#archiver !== 0 && state.archiver > this.#archiver) return { failure: archiverReplaced() };
        // A frozen copy is current only until its target serves.
        if (state.frozenBy !== 0 && !imports.has(`${state.shard} ${state.frozenBy}`)) continue;
        if (state.revision >= (shards[state.shard]?.revision ?? 0))
          shards[state.shard] = { ...state, gid: gids[at] as number };
      }
    }
    const config = this.#core.routes.config as ClusterConfig;
    const reported = shards.filter(() => true);
    if (hasDoubled(config, reported)) return unavailable(DOUBLING);
    const missing = missingShards(config, reported);
    if (missing.length > 0)
      return answers.find((answer) => answer.failure !== undefined) ?? notServed(missing);
    this.#gids = shards.map(({ gid }) => gid);
    this.#reporters = gids.filter((_, at) => answers[at]?.failure === undefined);
    return { value: { ...survey, time: clusterTimeOf(shards) } };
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

function notServed(shards: readonly number[]): Answer<never> {
  return unavailable(
    `no group serves ${shards.length === 1 ? 'shard' : 'shards'} ${formatList(shards)}; see \`flotilla status\``,
  );
}
