import { formatList, type Reader, resultOf, resultsOf, runTask, type Start, type Task } from '@flotilla/base';
import type { TimerId } from '@flotilla/ports';
import {
  type BackupRequest,
  BackupStep,
  backupLimits,
  type ClusterConfig,
  type MarkedShard,
  readMarkedShards,
  readShardPositions,
  type ShardMark,
  type ShardPosition,
} from '@flotilla/wire';
import type { ClientCore } from '../client-core.ts';
import { type ClientFailure, failure } from '../failure.ts';
import { backupRunning } from './failures.ts';
import { type Answer, GroupCalls } from './group-call.ts';
import { hasDoubled, missingShards } from './reported-shards.ts';

/** The time limit of one step in one group. The next round tries again. */
const STEP_MS = 3_000;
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

type InGroup<T> = T & { readonly gid: number };

/** What the groups answered to one step. `problem` describes a group that did not answer. */
interface Answers<T> {
  readonly shards: readonly InGroup<T>[];
  readonly problem: string | undefined;
}

/** The final answer, or the reason for another round. */
type RoundResult = Answer<readonly CutShard[]> | string;

/**
 * Finds one instant for all shards. Each round has three steps:
 *
 * 1. Survey: finds the leaders, and waits until every shard is served and no other backup is running.
 * 2. Mark: records the revision of each shard.
 * 3. Confirm: reads the revisions again, after the last mark was acknowledged. If none has changed, all shards were at
 *    their marks at the time of that acknowledgement.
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
    runTask(this.#rounds(), { done: (answer) => this.#end(answer) });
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
        return { failure: noCut(result) };
      yield* resultOf((done) => {
        this.#timer = timers.set(pauseMs, done);
      });
    }
  }

  *#round(): Task<RoundResult> {
    const config = this.#config;
    // The survey also reopens lost connections, over which the end of a doubling is announced.
    const { shards, problem } = yield* this.#survey(config);
    if (config.extensions?.doubling !== undefined || hasDoubled(this.#config, shards)) return DOUBLING;
    if (this.#missing(shards).length > 0) return problem ?? this.#notServed(shards);
    const obstacle = this.#checkForeignMarks(shards);
    if (obstacle !== undefined) return obstacle;

    const attempt = this.#newAttempt(shards);
    const gids = new Set(shards.map(({ gid }) => gid));
    for (const gid of gids) this.markedGroups.add(gid);
    const marked = yield* this.#ask(gids, { step: BackupStep.mark, attempt }, readMarkedShards);
    // Confirm even after a failed mark, because this step lets the writes of the other groups continue.
    const confirmed = yield* this.#ask(gids, { step: BackupStep.confirm, attempt }, readShardPositions);
    return this.#compare(marked.shards, confirmed.shards, marked.problem ?? confirmed.problem);
  }

  #survey({ shards }: ClusterConfig): Task<Answers<ShardPosition>> {
    const gids = new Set(shards.flatMap(({ owner, intent }) => [owner, intent?.target ?? 0]));
    gids.delete(0);
    // The other group of a move need not be available.
    const isEnough = (found: readonly ShardPosition[]): boolean => this.#missing(found).length === 0;
    return this.#ask(gids, { step: BackupStep.confirm, attempt: 0 }, readShardPositions, isEnough);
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

  /** Returns the cut if every shard was still at its mark. */
  #compare(
    marks: readonly InGroup<MarkedShard>[],
    positions: readonly InGroup<ShardPosition>[],
    problem: string | undefined,
  ): RoundResult {
    const positionOf = new Map(positions.map((position) => [position.shard, position]));
    const shards: CutShard[] = [];
    for (const mark of marks) {
      const position = positionOf.get(mark.shard);
      if (position?.gid !== mark.gid) continue;
      if (position.revision !== mark.revision) {
        const limit = `a group delays its writes for at most ${backupLimits.hold} ms and two round trips`;
        return problem ?? `shard ${mark.shard} was written before all groups had answered (${limit})`;
      }
      shards[mark.shard] = { ...mark, time: position.time };
    }
    const found = [...positionOf.values()].filter(({ shard }) => shard in shards);
    if (hasDoubled(this.#config, marks)) return DOUBLING;
    return this.#missing(found).length === 0 ? { value: shards } : (problem ?? this.#notServed(found));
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

  /** Sends a step to all groups, and collects their shards. A permanent failure ends the rounds. */
  #ask<T>(
    gids: ReadonlySet<number>,
    request: BackupRequest,
    decode: (from: Reader) => readonly T[],
    isEnough?: (shards: readonly T[]) => boolean,
  ): Task<Answers<T>> {
    return resultOf((done) => {
      const shards: InGroup<T>[] = [];
      let left = gids.size;
      let problem: string | undefined;
      if (left === 0) done({ shards, problem });
      for (const gid of gids) {
        this.#calls.start({ gid, request, timeoutMs: STEP_MS, decode }, (answer) => {
          if (answer.failure?.retry === 'never') {
            this.#end({ failure: answer.failure });
            return;
          }
          if (answer.failure !== undefined) problem = answer.failure.message;
          else shards.push(...answer.value.map((shard) => ({ ...shard, gid })));
          const mayBeEnough = shards.length >= this.#config.shards.length;
          if (--left > 0 && !(mayBeEnough && isEnough?.(shards) === true)) return;
          this.#calls.cancel();
          done({ shards, problem });
        });
      }
    });
  }

  #missing(found: readonly ShardPosition[]): readonly number[] {
    return missingShards(this.#config, found);
  }

  #notServed(found: readonly ShardPosition[]): string {
    const missing = this.#missing(found);
    const shards = `${missing.length === 1 ? 'shard' : 'shards'} ${formatList(missing)}`;
    return `no group serves ${shards}; see \`flotilla status\` and \`flotilla moves\``;
  }

  #end(answer: Answer<readonly CutShard[]>): void {
    this.stop();
    this.#done(answer);
  }
}

function noCut(problem: string): ClientFailure {
  return failure('unavailable', `the backup could not start: ${problem}`);
}
