import { must, type Reader, resultOf, resultsOf, runTask, type Start, type Task } from '@flotilla/base';
import type { TimerId } from '@flotilla/ports';
import {
  type BackupRequest,
  BackupStep,
  backupLimits,
  type ClusterConfig,
  readMarkedShards,
  readShardPositions,
  type ShardMark,
  type ShardPosition,
} from '@flotilla/wire';
import type { ClientCore } from '../client-core.ts';
import { failure } from '../failure.ts';
import { type Answer, GroupCalls } from '../instant/group-call.ts';
import {
  type Answers,
  askGroups,
  groupsWithShards,
  holdAndConfirm,
  notServedText,
  STEP_MS,
} from '../instant/round.ts';
import { backupRunning } from './failures.ts';
import { hasDoubled, missingShards } from './reported-shards.ts';

/** Each round that sets marks delays writes, so these are limited in number and spaced out. */
const MARKINGS_MAX = 20;
const PAUSE_MS_MIN = 20;
const PAUSE_MS_MAX = 2_000;
/** The largest random part of an attempt number, which separates clients that start together. */
const ATTEMPT_SPREAD = 65_536;
const DOUBLING = 'the shard count is doubling; try again when `flotilla status` shows the new count';

/** A shard of a confirmed cut, and the group that holds its mark. */
export interface CutShard extends ShardMark {
  readonly gid: number;
}

interface Reported<T> {
  readonly shards: readonly T[];
}

/** The final answer, or the reason for another round. */
type RoundResult = Answer<readonly CutShard[]> | string;

/**
 * Marks all shards at one instant. A round first waits until every shard is served and no other backup is running.
 *
 * The marks of a failed round stay until the next one replaces them. Marked shards cannot move, so moves cannot make
 * every round fail. A client that waits for a doubling removes its marks.
 */
export class CutRounds {
  /** The number of the latest round that set marks. */
  attempt = 0;
  /** The groups that may hold marks of this client. */
  readonly markedGroups: Set<number> = new Set();
  readonly #core: ClientCore;
  readonly #calls: GroupCalls;
  readonly #deadlineMs: number;
  readonly #done: (answer: Answer<readonly CutShard[]>) => void;
  readonly #ownAttempts = new Set<number>();
  /** By shard, the marks of other clients when they were first seen. */
  readonly #foreignMarks = new Map<number, { readonly expiresAt: number; readonly seenAtMs: number }>();
  #timer: TimerId | undefined;

  constructor(core: ClientCore, deadlineMs: number, done: (answer: Answer<readonly CutShard[]>) => void) {
    this.#core = core;
    this.#calls = new GroupCalls(core);
    this.#deadlineMs = deadlineMs;
    this.#done = done;
  }

  /** Starts the first round. The client must have a config. */
  start(): void {
    runTask(this.#rounds(), { done: this.#done });
  }

  /** Abandons the rounds, by cancelling what they wait for. */
  stop(): void {
    this.#calls.cancel();
    if (this.#timer !== undefined) this.#core.ports.timers.clear(this.#timer);
  }

  *#rounds(): Task<Answer<readonly CutShard[]>> {
    const { clock, timers, random } = this.#core.ports;
    for (let limitMs = PAUSE_MS_MIN; ; limitMs = Math.min(PAUSE_MS_MAX, 2 * limitMs)) {
      const result = yield* this.#round();
      if (typeof result !== 'string') return result;
      // A marked shard cannot split.
      if (result === DOUBLING) yield* resultsOf([...this.markedGroups].map((gid) => this.#unmark(gid)));
      const pauseMs = limitMs / 2 + random.below(limitMs / 2);
      if (this.#ownAttempts.size >= MARKINGS_MAX || clock.monoMs() + pauseMs >= this.#deadlineMs)
        return { failure: failure('unavailable', `the backup could not start: ${result}`) };
      yield* resultOf((done) => {
        this.#timer = timers.set(pauseMs, done);
      });
    }
  }

  *#round(): Task<RoundResult> {
    const config = this.#config;
    // The survey also reopens lost connections, over which the end of a doubling is announced.
    const surveyed = yield* askGroups(
      groupsWithShards(config),
      this.#step({ step: BackupStep.confirm, attempt: 0 }, readShardPositions),
      // The other group of a move need not be available.
      (found) => missingShards(this.#config, found).length === 0,
    );
    this.#calls.cancel();
    if (config.extensions?.doubling !== undefined && surveyed.reports.size > 0) return DOUBLING;
    const obstacle = this.#checkShards(surveyed) ?? this.#checkForeignMarks(surveyed.copies);
    if (obstacle !== undefined) return obstacle;

    const attempt = this.#newAttempt(surveyed.copies);
    const gids = [...new Set(surveyed.copies.map(({ gid }) => gid))];
    for (const gid of gids) this.markedGroups.add(gid);
    const hold = this.#step({ step: BackupStep.mark, attempt }, readMarkedShards);
    const confirm = this.#step({ step: BackupStep.confirm, attempt }, readShardPositions);
    const { held, confirmed, change } = yield* holdAndConfirm(gids, {
      hold,
      confirm,
      positionOf: ({ gid, revision }) => `${gid} ${revision}`,
    });
    const problem = this.#checkShards(confirmed);
    if (problem !== undefined) return problem;
    if (change !== undefined)
      return `${change} (a group delays its writes for at most ${backupLimits.hold} ms and two round trips)`;
    const marks = new Map(held.copies.map((mark) => [`${mark.gid} ${mark.shard}`, mark]));
    const shards: CutShard[] = [];
    for (const { gid, shard, time } of confirmed.copies)
      shards[shard] = { ...must(marks.get(`${gid} ${shard}`), 'a confirmed mark'), time };
    return { value: shards };
  }

  /** Ends the round unless every shard is reported. A permanent failure ends all rounds. */
  #checkShards({ copies, failures }: Answers<Reported<ShardPosition>>): RoundResult | undefined {
    const permanent = failures.find(({ retry }) => retry === 'never');
    if (permanent !== undefined) return { failure: permanent };
    if (hasDoubled(this.#config, copies)) return DOUBLING;
    const missing = missingShards(this.#config, copies);
    return missing.length === 0 ? undefined : (failures[0]?.message ?? notServedText(missing));
  }

  /** Ends the round if another client renews its marks, or may still do so. */
  #checkForeignMarks(positions: readonly ShardPosition[]): RoundResult | undefined {
    const nowMs = this.#core.ports.clock.monoMs();
    let mayBeRunning = false;
    for (const { shard, attempt, markExpiresAt } of positions) {
      if (markExpiresAt === 0 || this.#ownAttempts.has(attempt)) continue;
      const first = this.#foreignMarks.getOrInsert(shard, { expiresAt: markExpiresAt, seenAtMs: nowMs });
      if (markExpiresAt > first.expiresAt) return { failure: backupRunning() };
      mayBeRunning ||= nowMs - first.seenAtMs < backupLimits.abandonedAfter;
    }
    return mayBeRunning ? 'another backup may still be running' : undefined;
  }

  #newAttempt(positions: readonly ShardPosition[]): number {
    const highest = positions.reduce((most, { attempt }) => Math.max(most, attempt), this.attempt);
    this.attempt = highest + 1 + this.#core.ports.random.below(ATTEMPT_SPREAD);
    this.#ownAttempts.add(this.attempt);
    return this.attempt;
  }

  get #config(): ClusterConfig {
    return this.#core.routes.config as ClusterConfig;
  }

  /** Removes the marks of a group. One that does not answer is asked again after the pause. */
  #unmark(gid: number): Start<void> {
    const request = { step: BackupStep.unmark, attempt: this.attempt, shard: undefined };
    return (done) =>
      this.#calls.start({ gid, request, timeoutMs: STEP_MS, decode: () => undefined }, (answer) => {
        if (answer.failure === undefined) this.markedGroups.delete(gid);
        done();
      });
  }

  #step<T>(
    request: BackupRequest,
    readShards: (from: Reader) => readonly T[],
  ): (gid: number) => Start<Answer<Reported<T>>> {
    const decode = (from: Reader): Reported<T> => ({ shards: readShards(from) });
    return (gid) => (done) => this.#calls.start({ gid, request, timeoutMs: STEP_MS, decode }, done);
  }
}
