import { EMPTY_BYTES, type Prng, resultOf, type Task, utf8Decode } from '@flotilla/base';
import { type Answer, type ClientFailure, Cut } from '@flotilla/client/core';
import {
  type BackupPageResult,
  type BackupRecord,
  type BackupSystemItem,
  RecordDigest,
  type ShardMark,
} from '@flotilla/wire';
import { type CutRecord, checkInstant, restoredValues } from '../../checkers/backup-cut.ts';
import { CheckFailure } from '../../checkers/failure.ts';
import type { RecordChange } from '../../world/record-changes.ts';
import type { SimWorld } from '../../world/sim-world.ts';
import type { Activity } from './activity.ts';
import { checkBranches } from './bank.ts';
import type { Caller } from './caller.ts';

/** The longest outlasts the wait for the marks of a crashed client. */
const TIMEOUTS_MS = [1_000, 3_000, 12_000] as const;
/** A crashed client blocks moves and other backups for the rest of most runs, so its faults are rare. */
const FAULT_CHANCE = 0.05;
const OVERLAP_CHANCE = 0.05;
/** With tiering, some backups keep their marks for longer than a collection takes. */
const SLOW_CHANCE = 0.2;
const SLOW_MS_MAX = 2_000;
export const REFUSALS: readonly unknown[] = ['backup-running', 'backup-dropped'];

/** The contents of a cut. */
export interface Copy {
  readonly shards: readonly ShardMark[];
  readonly records: Map<string, BackupRecord>;
  readonly items: BackupSystemItem[];
}

/** Full and incremental backups beside the other activities. Each completed one must be one instant of the cluster. */
export class Backups implements Activity {
  readonly #history: RecordChange[] = [];
  readonly #skips: (random: Prng) => boolean;
  #base: Copy | undefined;
  #running: Caller | undefined;

  constructor(world: SimWorld, skips: (random: Prng) => boolean) {
    this.#skips = skips;
    world.recordListeners.push((change) => this.#history.push(change));
  }

  *step(caller: Caller): Task {
    if (this.#skips(caller.random)) return;
    if (this.#running?.client.gate.isDead === false && !caller.random.chance(OVERLAP_CHANCE)) return;
    this.#running = caller;
    yield* this.#backUp(caller, caller.pick(TIMEOUTS_MS));
    if (this.#running === caller) this.#running = undefined;
  }

  /** Checks that a backup succeeds again, which removes the marks that others have left. */
  *finish(caller: Caller): Task {
    for (;;) {
      const failure = yield* this.#backUp(caller, TIMEOUTS_MS[2]);
      if (failure === undefined) return;
    }
  }

  *#backUp(caller: Caller, timeoutMs: number): Task<ClientFailure | undefined> {
    const { counts } = caller.context;
    const invokedAt = this.#history.length;
    let openedAt = invokedAt;
    if (caller.random.chance(FAULT_CHANCE)) caller.onCommit();
    const cut = yield* resultOf<Cut>((done) => {
      const opened = (): void => {
        openedAt = this.#history.length;
        done(opening);
      };
      const opening = new Cut(caller.core, opened, timeoutMs);
      opening.start();
    });
    const copy: Copy = { shards: cut.shards, records: new Map(), items: [] };
    const base =
      caller.random.chance(0.3) && this.#base?.shards.length === cut.shards.length ? this.#base : undefined;
    let { failure } = cut;
    if (failure === undefined && caller.context.hasLargeValues && caller.random.chance(SLOW_CHANCE))
      yield* caller.sleep(SLOW_MS_MAX * caller.random.unit());
    for (const mark of cut.shards) failure ??= yield* copyShard(caller, cut, mark, base, copy);
    caller.completed(() => `backed up with attempt ${cut.attempt}: ${failure?.message ?? 'ok'}`);
    if (failure === undefined) {
      const records = new Map([...copy.records].map(([key, record]) => [key, textOf(record)]));
      checkInstant(records, this.#history, { invokedAt, openedAt });
      checkBranches(`the backup by ${caller.name}`, restoredValues(records, copy.items));
      this.#base = copy;
      counts.backups++;
      counts.backupIntents += copy.items.filter(({ type }) => type === 'intent').length;
    } else {
      if (!REFUSALS.includes(failure.details.reason)) caller.outcomeOf(failure);
      counts.failedBackups++;
    }
    const id = failure === undefined ? caller.uniqueId() : undefined;
    yield* resultOf<unknown>((done) => cut.close(id, done));
    return failure;
  }
}

export function textOf({ value, version, createVersion }: BackupRecord): CutRecord {
  return { value: value && utf8Decode(value), version, createVersion };
}

/** Adds a shard to the copy, with pauses in which writes, moves and faults happen. */
export function* copyShard(
  caller: Caller,
  cut: Cut,
  { shard, recordDigest, records }: ShardMark,
  base: Copy | undefined,
  copy: Copy,
): Task<ClientFailure | undefined> {
  const digest = new RecordDigest(caller.core.ports.hasher);
  const valuesAbove = base?.shards[shard]?.revision ?? 0;
  const before = copy.records.size;
  let count = 0;
  for (let next: Uint8Array | undefined = EMPTY_BYTES; next !== undefined;) {
    const cursor: Uint8Array = next;
    if (caller.random.chance(0.2)) yield* caller.sleep(60 * caller.random.unit());
    const answer = yield* resultOf<Answer<BackupPageResult>>((done) =>
      cut.page(shard, valuesAbove, cursor, done),
    );
    if (answer.failure !== undefined) return answer.failure;
    for (const listed of answer.value.page.records) {
      const key = utf8Decode(listed.key);
      const record = { ...listed, value: listed.value ?? base?.records.get(key)?.value ?? EMPTY_BYTES };
      digest.add(record);
      copy.records.set(key, record);
      count++;
    }
    copy.items.push(...answer.value.page.systemItems);
    next = answer.value.next;
  }
  const { hi, lo } = digest.value();
  if (
    hi !== recordDigest.hi ||
    lo !== recordDigest.lo ||
    count !== records ||
    copy.records.size - before !== count
  )
    throw new CheckFailure('backup', `the ${count} records read from shard ${shard} do not match its mark`);
  cut.release(shard);
  return undefined;
}
