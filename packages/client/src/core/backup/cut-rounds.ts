import { formatList, type Reader } from '@flotilla/base';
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
  #pauseMs = PAUSE_MS_MIN;
  #timer: TimerId | undefined;

  constructor(core: ClientCore, deadlineMs: number, done: (answer: Answer<readonly CutShard[]>) => void) {
    this.#core = core;
    this.#calls = new GroupCalls(core);
    this.#deadlineMs = deadlineMs;
    this.#done = done;
  }

  /** The client must have a config. */
  start(): void {
    const { shards, extensions } = this.#core.routes.config as ClusterConfig;
    if (extensions?.doubling !== undefined) {
      this.#awaitDoubling();
      return;
    }
    const gids = new Set(shards.flatMap(({ owner, intent }) => [owner, intent?.target ?? 0]));
    gids.delete(0);
    // The other group of a move need not be available.
    const isEnough = (found: readonly ShardPosition[]): boolean => this.#missing(found).length === 0;
    const survey = { step: BackupStep.confirm, attempt: 0 };
    this.#ask(gids, survey, readShardPositions, isEnough, (positions, problem) => {
      if (this.#hasSplit(positions)) this.#awaitDoubling();
      else if (isEnough(positions)) this.#onSurvey(positions);
      else this.#again(problem ?? this.#notServed(positions));
    });
  }

  stop(): void {
    this.#calls.cancel();
    if (this.#timer !== undefined) this.#core.ports.timers.clear(this.#timer);
  }

  #onSurvey(positions: readonly InGroup<ShardPosition>[]): void {
    const nowMs = this.#core.ports.clock.monoMs();
    let mayBeRunning = false;
    for (const { shard, attempt, markExpiresAt } of positions) {
      if (markExpiresAt === 0 || this.#ownAttempts.has(attempt)) continue;
      const first = this.#foreignMarks.get(shard) ?? { expiresAt: markExpiresAt, seenAtMs: nowMs };
      this.#foreignMarks.set(shard, first);
      if (markExpiresAt > first.expiresAt) {
        this.#end({ failure: backupRunning() });
        return;
      }
      mayBeRunning ||= nowMs - first.seenAtMs < backupLimits.abandonedAfter;
    }
    if (mayBeRunning) this.#again('another backup may still be running');
    else this.#mark(positions);
  }

  #mark(positions: readonly InGroup<ShardPosition>[]): void {
    const highest = positions.reduce((most, { attempt }) => Math.max(most, attempt), this.attempt);
    const attempt = highest + 1 + this.#core.ports.random.below(ATTEMPT_SPREAD);
    const gids = new Set(positions.map(({ gid }) => gid));
    this.attempt = attempt;
    this.#ownAttempts.add(attempt);
    for (const gid of gids) this.markedGroups.add(gid);
    this.#ask(gids, { step: BackupStep.mark, attempt }, readMarkedShards, undefined, (marks, problem) => {
      // Also after a failed mark, because this step lets the writes of the other groups continue.
      const confirm = { step: BackupStep.confirm, attempt };
      this.#ask(gids, confirm, readShardPositions, undefined, (confirmed, laterProblem) =>
        this.#onConfirm(marks, confirmed, problem ?? laterProblem),
      );
    });
  }

  #onConfirm(
    marks: readonly InGroup<MarkedShard>[],
    positions: readonly InGroup<ShardPosition>[],
    problem: string | undefined,
  ): void {
    const positionOf = new Map(positions.map((position) => [position.shard, position]));
    const shards: CutShard[] = [];
    for (const mark of marks) {
      const position = positionOf.get(mark.shard);
      if (position?.gid !== mark.gid) continue;
      if (position.revision !== mark.revision) {
        const limit = `a group delays its writes for at most ${backupLimits.hold} ms and two round trips`;
        this.#again(problem ?? `shard ${mark.shard} was written before all groups had answered (${limit})`);
        return;
      }
      shards[mark.shard] = { ...mark, time: position.time };
    }
    const found = shards.filter(() => true);
    if (this.#hasSplit(marks)) this.#awaitDoubling();
    else if (this.#missing(found).length === 0) this.#end({ value: shards });
    else this.#again(problem ?? this.#notServed(found));
  }

  /** The client's config may not show the doubling yet. */
  #hasSplit(found: readonly { readonly shard: number }[]): boolean {
    return found.some(({ shard }) => shard >= this.#core.routes.shardCount);
  }

  /** A marked shard cannot split, so the marks go first. A group that does not answer is asked again after the pause. */
  #awaitDoubling(): void {
    const request = { step: BackupStep.unmark, attempt: this.attempt, shard: undefined };
    let left = this.markedGroups.size;
    if (left === 0) this.#again(DOUBLING);
    for (const gid of this.markedGroups) {
      this.#calls.start({ gid, request, timeoutMs: STEP_MS, decode: () => undefined }, (answer) => {
        if (answer.failure === undefined) this.markedGroups.delete(gid);
        if (--left === 0) this.#again(DOUBLING);
      });
    }
  }

  /** Sends a step to all groups, and collects their shards. `problem` describes a group that did not answer. */
  #ask<T>(
    gids: ReadonlySet<number>,
    request: BackupRequest,
    decode: (from: Reader) => readonly T[],
    isEnough: ((shards: readonly T[]) => boolean) | undefined,
    done: (shards: readonly InGroup<T>[], problem: string | undefined) => void,
  ): void {
    const shards: InGroup<T>[] = [];
    let left = gids.size;
    let problem: string | undefined;
    if (left === 0) done(shards, problem);
    for (const gid of gids) {
      this.#calls.start({ gid, request, timeoutMs: STEP_MS, decode }, (answer) => {
        if (answer.failure?.retry === 'never') {
          this.#end({ failure: answer.failure });
          return;
        }
        if (answer.failure !== undefined) problem = answer.failure.message;
        else shards.push(...answer.value.map((shard) => ({ ...shard, gid })));
        const mayBeEnough = shards.length >= this.#core.routes.shardCount;
        if (--left > 0 && !(mayBeEnough && isEnough?.(shards) === true)) return;
        this.#calls.cancel();
        done(shards, problem);
      });
    }
  }

  #missing(found: readonly { readonly shard: number }[]): readonly number[] {
    const present = new Set(found.map(({ shard }) => shard));
    return Array.from({ length: this.#core.routes.shardCount }, (_, shard) => shard).filter(
      (shard) => !present.has(shard),
    );
  }

  #notServed(found: readonly { readonly shard: number }[]): string {
    const missing = this.#missing(found);
    const shards = `${missing.length === 1 ? 'shard' : 'shards'} ${formatList(missing)}`;
    return `no group serves ${shards}; see \`flotilla status\` and \`flotilla moves\``;
  }

  #again(problem: string): void {
    const { clock, timers, random } = this.#core.ports;
    const pauseMs = this.#pauseMs / 2 + random.below(this.#pauseMs / 2);
    this.#pauseMs = Math.min(PAUSE_MS_MAX, 2 * this.#pauseMs);
    if (this.#ownAttempts.size < MARKINGS_MAX && clock.monoMs() + pauseMs < this.#deadlineMs)
      this.#timer = timers.set(pauseMs, () => this.start());
    else this.#end({ failure: noCut(problem) });
  }

  #end(answer: Answer<readonly CutShard[]>): void {
    this.stop();
    this.#done(answer);
  }
}

function noCut(problem: string): ClientFailure {
  return failure('unavailable', `the backup could not start: ${problem}`);
}
