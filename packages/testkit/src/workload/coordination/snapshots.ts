import { resultOf, type Task, utf8Decode, utf8Encode } from '@flotilla/base';
import {
  type ClientFailure,
  failure as failureOf,
  GetMany,
  type PinnedReads,
  prefixRange,
  RangeCount,
  ScanCursor,
  SnapshotOpening,
} from '@flotilla/client/core';
import { ReadLevel, Status } from '@flotilla/wire';
import { type CutRecord, checkInstant } from '../../checkers/backup-cut.ts';
import { CheckFailure } from '../../checkers/failure.ts';
import type { RecordChange } from '../../world/record-changes.ts';
import type { SimWorld } from '../../world/sim-world.ts';
import type { Activity } from './activity.ts';
import { checkBranches } from './bank.ts';
import { type Caller, ReadFailed } from './caller.ts';
import { atomic } from './transaction.ts';

const PLAIN = 'snapshot/plain/';
const PLAIN_KEYS = Array.from({ length: 8 }, (_, at) => `${PLAIN}${at}`);
const TALLIES = ['snapshot/tally/a', 'snapshot/tally/b', 'snapshot/tally/c'];
const PREFIXES = ['bank/', 'snapshot/'];
const CHOICE = { level: ReadLevel.linearizable, maxAgeMs: 0 } as const;

/** The pins of a crashed client remain for 30 s, which the run must wait for. */
const FAULT_CHANCE = 0.01;
/** Some snapshots stay open for long enough to outlast a move and the deletion of its source. */
const SLOW_CHANCE = 0.15;
const SLOW_MS_MAX = 1_500;
const PAUSE_MS_MAX = 40;

type Records = Map<string, CutRecord>;

/** Writes by which a snapshot's instant can be told: dependent plain writes, and transactions that increment all tallies. */
export class SnapshotWrites implements Activity {
  readonly keys: readonly string[] = [...PLAIN_KEYS, ...TALLIES];
  /** The changes of the plain keys, in the order in which they were applied. */
  readonly history: RecordChange[] = [];
  readonly increments = { begun: 0, committed: 0 };

  constructor(world: SimWorld) {
    world.recordListeners.push((change) => change.key.startsWith(PLAIN) && this.history.push(change));
  }

  *step(caller: Caller): Task {
    if (caller.random.chance(0.3)) {
      yield* this.#increment(caller);
      return;
    }
    for (let left = 3; left > 0; left--) {
      const key = caller.pick(PLAIN_KEYS);
      if (caller.random.chance(0.25)) yield* caller.write(key, { kind: 'delete' });
      else yield* caller.write(key, { kind: 'put', value: caller.uniqueValue(0.5) });
    }
  }

  *finish(caller: Caller): Task {
    while (!(yield* this.#increment(caller)));
  }

  *#increment(caller: Caller): Task<boolean> {
    this.increments.begun++;
    const hasCommitted = yield* atomic(caller, (tx) => {
      for (const key of TALLIES) tx.update('increment', key, '1');
    });
    if (hasCommitted) this.increments.committed++;
    return hasCommitted;
  }
}

/** Reads snapshots beside the bank and {@link SnapshotWrites}. Each must be one instant of its opening, or fail. */
export class Snapshots implements Activity {
  readonly #writes: SnapshotWrites;

  constructor(writes: SnapshotWrites) {
    this.#writes = writes;
  }

  *step(caller: Caller): Task {
    if (caller.random.chance(FAULT_CHANCE)) caller.onCommit();
    yield* this.#take(caller, caller.random.chance(SLOW_CHANCE) ? SLOW_MS_MAX : PAUSE_MS_MAX);
  }

  /** Checks that a snapshot succeeds again. */
  *finish(caller: Caller): Task {
    yield* this.#take(caller, 0);
  }

  *#take(caller: Caller, pauseMsMax: number): Task {
    const { history, increments } = this.#writes;
    const { counts } = caller.context;
    const [invokedAt, least] = [history.length, increments.committed];
    const { snapshot, failure } = yield* resultOf<SnapshotOpening>((done) => {
      const opening: SnapshotOpening = new SnapshotOpening(
        caller.core,
        PREFIXES.map(utf8Encode),
        caller.timeoutMs(),
        () => done(opening),
      );
      opening.start();
    });
    caller.completed(() => `opened a snapshot: ${failure?.message ?? 'ok'}`);
    if (snapshot === undefined) {
      counts.unopenedSnapshots++;
      return caller.failRead(failure as ClientFailure);
    }
    const [openedAt, most] = [history.length, increments.begun];
    try {
      yield* caller.sleep(pauseMsMax * caller.random.unit());
      const records: Records = new Map();
      for (const prefix of PREFIXES) yield* scan(caller, snapshot, prefix, records);
      caller.completed(() => `read ${records.size} records of a snapshot`);
      checkBranches(`the snapshot of ${caller.name}`, records);
      checkTallies(records, least, most);
      const plain = new Map([...records].filter(([key]) => key.startsWith(PLAIN)));
      checkInstant(plain, history, { invokedAt, openedAt }, 'snapshot');
      yield* reread(caller, snapshot, plain);
      counts.readSnapshots++;
    } finally {
      snapshot.end(failureOf('closed', 'the snapshot was closed'));
    }
  }
}

function failRead(caller: Caller, failure: ClientFailure): never {
  caller.context.counts.lostSnapshots++;
  caller.completed(() => `could not read a snapshot: ${failure.message}`);
  if (failure.code === 'snapshot-lost') throw new ReadFailed(failure.message);
  return caller.failRead(failure);
}

function* scan(caller: Caller, snapshot: PinnedReads, prefix: string, records: Records): Task {
  const cursor = new ScanCursor(snapshot, prefixRange(utf8Encode(prefix)), {
    ...CHOICE,
    reverse: caller.random.chance(0.5),
    limit: Number.MAX_SAFE_INTEGER,
    timeoutMs: caller.timeoutMs(),
  });
  while (!cursor.isDone) {
    const record = cursor.take();
    if (record === undefined) yield* resultOf((done) => cursor.fill(done));
    else records.set(utf8Decode(record.key), { ...record, value: utf8Decode(record.value) });
  }
  if (cursor.failure !== undefined) failRead(caller, cursor.failure);
}

/** Later gets and counts must agree with the scan. */
function* reread(caller: Caller, snapshot: PinnedReads, plain: Records): Task {
  const timeoutMs = caller.timeoutMs();
  const got = yield* resultOf<GetMany>((done) =>
    new GetMany(snapshot, PLAIN_KEYS.map(utf8Encode), CHOICE, snapshot.deadlineMs(timeoutMs), done).start(),
  );
  if (got.failure !== undefined) failRead(caller, got.failure);
  for (const [at, key] of PLAIN_KEYS.entries()) {
    const result = got.results[at];
    const value = result?.status === Status.record ? utf8Decode(result.value) : undefined;
    if (value !== plain.get(key)?.value)
      throw new CheckFailure(
        'snapshot',
        `a get of ${key} found ${value}, and the scan ${plain.get(key)?.value}`,
      );
  }
  const options = { ...CHOICE, limit: Number.MAX_SAFE_INTEGER, timeoutMs };
  const { failure, total } = yield* resultOf<RangeCount>((done) => {
    const count: RangeCount = new RangeCount(snapshot, prefixRange(utf8Encode(PLAIN)), options, () =>
      done(count),
    );
    count.start();
  });
  if (failure !== undefined) failRead(caller, failure);
  if (total !== plain.size)
    throw new CheckFailure('snapshot', `a count found ${total} records, and the scan ${plain.size}`);
}

/** A snapshot has every transaction that had committed before its opening, and none that began after it. */
function checkTallies(records: Records, least: number, most: number): void {
  const tallies = TALLIES.map((key) => Number(records.get(key)?.value ?? 0));
  if (tallies.every((tally) => tally === tallies[0] && tally >= least && tally <= most)) return;
  const expected = `equal and from ${least} to ${most}`;
  throw new CheckFailure('snapshot', `the tallies of a snapshot are ${tallies.join(', ')}, not ${expected}`);
}
