import { type Prng, resultOf, type Task, Writer } from '@flotilla/base';
import {
  type ClientCore,
  type ClientFailure,
  Cut,
  type JournalPositions,
  Journals,
  journalReads,
  journalsContinue,
} from '@flotilla/client/core';
import { ShardMap } from '@flotilla/wire/internal/shard-map';
import { checkInstant, restoredValues } from '../../checkers/backup-cut.ts';
import { CheckFailure } from '../../checkers/failure.ts';
import { ArchivedState } from '../../checkers/restore-point.ts';
import type { RecordChange } from '../../world/record-changes.ts';
import type { SimWorld } from '../../world/sim-world.ts';
import type { Activity } from './activity.ts';
import { type Copy, copyShard, REFUSALS, textOf } from './backups.ts';
import { checkBranches } from './bank.ts';
import type { Caller } from './caller.ts';

const CUT_MS = 3_000;
/** A fault of the client can last for most of a run. */
const FAULT_CHANCE = 0.1;
const STOP_CHANCE = 0.01;
/** These reads end within changes and within chunks. */
const SLOW_READ_BYTES = 10_000;
/** A slow archiver, whose holds end before its confirmation. */
const DELAY_CHANCE = 0.15;
const DELAY_MS_MAX = 200;
const POINT_REFUSALS: readonly unknown[] = [...REFUSALS, 'journal-lost', 'archiver-replaced'];

/** The destination, which survives the crashes of the client. */
interface Archive {
  readonly state: ArchivedState;
  positions: JournalPositions;
}

/** An archiver without files. Each of its points must be one instant of the cluster. It needs a single caller. */
export class Points implements Activity {
  readonly #history: RecordChange[] = [];
  readonly #skipsBackup: (random: Prng) => boolean;
  #archive: Archive | undefined;
  #run: { readonly core: ClientCore; readonly journals: Journals; isOpen: boolean } | undefined;
  /** Whether a `stop` may have closed a journal. */
  #wasStopped = false;

  constructor(world: SimWorld, skipsBackup: (random: Prng) => boolean) {
    this.#skipsBackup = skipsBackup;
    world.recordListeners.push((change) => this.#history.push(change));
  }

  *step(caller: Caller): Task {
    if (this.#archive === undefined && this.#skipsBackup(caller.random)) return;
    const failure = yield* this.#attempt(caller, false);
    if (failure !== undefined || this.#run === undefined || !caller.random.chance(STOP_CHANCE)) return;
    this.#wasStopped = true;
    yield* this.#run.journals.stop();
    this.#run = undefined;
  }

  /** Checks that a point succeeds again. */
  *finish(caller: Caller): Task {
    for (;;) {
      const failure = yield* this.#attempt(caller, true);
      if (failure === undefined) return;
      yield* caller.sleep(50);
    }
  }

  *#attempt(caller: Caller, isFinal: boolean): Task<ClientFailure | undefined> {
    const failure = yield* this.#follow(caller, isFinal);
    caller.completed(() => `took a restore point: ${failure?.message ?? 'ok'}`);
    if (failure === undefined) return undefined;
    // The step of a crashed archiver can arrive late, and have the higher number.
    if (failure.details.reason === 'archiver-replaced') this.#run = undefined;
    if (!POINT_REFUSALS.includes(failure.details.reason)) caller.outcomeOf(failure);
    return failure;
  }

  *#follow(caller: Caller, isFinal: boolean): Task<ClientFailure | undefined> {
    const { core } = caller;
    if (this.#run?.core !== core) this.#run = { core, journals: new Journals(core), isOpen: false };
    const run = this.#run;
    const survey = yield* run.isOpen && this.#archive !== undefined
      ? run.journals.survey()
      : run.journals.open();
    if (survey.failure !== undefined) return survey.failure;
    run.isOpen = true;
    const { shards } = survey.value;
    if (this.#archive === undefined) {
      const failure = yield* this.#backUp(caller, shards);
      if (failure !== undefined) return failure;
    } else if (!journalsContinue(this.#archive.positions, shards)) {
      // A deposed leader may have answered the survey.
      const opened = yield* run.journals.open();
      if (opened.failure !== undefined) return opened.failure;
      if (!journalsContinue(this.#archive.positions, opened.value.shards)) {
        if (!this.#wasStopped) throw new CheckFailure('backup', 'a journal was lost without a stop');
        this.#archive = undefined;
        return yield* this.#follow(caller, isFinal);
      }
    }
    if (caller.random.chance(FAULT_CHANCE)) caller.onCommit();
    return yield* this.#takePoint(caller, run.journals, !isFinal && caller.random.chance(DELAY_CHANCE));
  }

  *#backUp(caller: Caller, positions: JournalPositions): Task<ClientFailure | undefined> {
    const cut = yield* resultOf<Cut>((done) => {
      const opening: Cut = new Cut(caller.core, () => done(opening), CUT_MS);
      opening.start();
    });
    let { failure } = cut;
    const state = new ArchivedState();
    for (const mark of cut.shards) {
      const copy: Copy = { shards: cut.shards, records: new Map(), items: [] };
      failure ??= yield* copyShard(caller, cut, mark, undefined, copy);
      state.load(mark.shard, copy.records, copy.items);
    }
    if (failure === undefined) this.#archive = { state, positions };
    yield* resultOf<unknown>((done) => cut.close(undefined, done));
    return failure;
  }

  *#takePoint(caller: Caller, journals: Journals, isSlow: boolean): Task<ClientFailure | undefined> {
    const invokedAt = this.#history.length;
    const point = yield* isSlow ? slowly(caller, journals.point()) : journals.point();
    const openedAt = this.#history.length;
    if (point.failure !== undefined) return point.failure;
    const archive = this.#archive;
    const { shards, time } = point.value;
    if (archive === undefined || !journalsContinue(archive.positions, shards)) return undefined;
    const origins = caller.core.routes.config?.origins?.slice(0, shards.length - 1);
    // An archiver would wait for the config of the last split.
    if (origins !== undefined && origins.length < shards.length - 1) return undefined;
    const changes = shards.map(() => new Writer());
    for (const ranges of journalReads(archive.positions, shards, isSlow ? SLOW_READ_BYTES : undefined)) {
      const read = yield* journals.read(ranges);
      if (read.failure !== undefined) return read.failure;
      for (const [at, { shard }] of ranges.entries()) changes[shard]?.raw(read.value[at] as Uint8Array);
    }
    const { state } = archive;
    state.advance(
      changes.map((each) => each.take()),
      shards,
      new ShardMap({ shardCount: shards.length, origins }),
      caller.core.ports.hasher,
    );
    archive.positions = shards;
    const records = new Map([...state.records].map(([key, record]) => [key, textOf(record)]));
    const items = [...state.items.values()];
    checkInstant(records, this.#history, { invokedAt, openedAt });
    checkBranches(`the restore point by ${caller.name}`, restoredValues(records, items));
    caller.context.counts.points++;
    yield* journals.acknowledge(point.value, time);
    return undefined;
  }
}

/** Runs a task with a pause after each of its steps. */
function* slowly<T>(caller: Caller, task: Task<T>): Task<T> {
  let next = task.next();
  while (next.done !== true) {
    const result = yield next.value;
    yield* caller.sleep(DELAY_MS_MAX * caller.random.unit());
    next = task.next(result);
  }
  return next.value;
}
