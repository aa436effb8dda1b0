import { FlotillaError, Prng } from '@flotilla/base';
import { backupStartTime, isBackupId, openBackup, openRestorePoint, readBackupInfo } from '@flotilla/client';
import { afterAll, afterEach, expect, test, vi } from 'vitest';
import { CommandFailure } from '../../../packages/cli/src/framework/failure.ts';
import type { Destination } from '../../../packages/cli/src/recovery/destination/destination.ts';
import { readPointFile } from '../../../packages/client/src/admin/backup/points/point-file.ts';
import { seedsOf } from '../../support/seeds.ts';
import { ArchiverRig } from '../../support/store/archiver-rig.ts';
import { choose, memoryDestination, prune } from '../../support/store/choose-source.ts';
import { memoryFile } from '../../support/store/memory-backup-store.ts';

// Each round adds one key, so the number of records identifies a state. The model uses only that and the store's clock.

afterEach(() => vi.restoreAllMocks());

const ROUNDS = 20;
const LATEST = Number.POSITIVE_INFINITY;
const CLOCK_ERRORS_MS = [-172_800_000, -20_000, -3_000, 0, 3_000, 20_000, 172_800_000];

/** A manifest or a point. */
interface Stored {
  readonly name: string;
  readonly storedAt: number;
  readonly records: number;
}

function recordsOf({ shards }: { readonly shards: readonly { readonly records: number }[] }): number {
  return shards.reduce((sum, { records }) => sum + records, 0);
}

function newestAt(stored: readonly Stored[], time: number): number {
  return Math.max(0, ...stored.filter(({ storedAt }) => storedAt <= time).map(({ records }) => records));
}

class Scenario {
  readonly rig: ArchiverRig;
  readonly #random: Prng;
  readonly #stored: Stored[] = [];
  readonly #roundEnds: number[] = [];
  /** Newest first. */
  #keys = [new Uint8Array(32)];
  #archiver: ReturnType<ArchiverRig['follow']> | undefined;
  #failureRate = 0;

  constructor(seed: number) {
    this.rig = new ArchiverRig({ stores: 1, seed });
    this.#random = new Prng(seed);
  }

  follow(): void {
    this.#archiver = this.rig.follow({ to: this.#destination(), every: 400, fullEvery: 5_000 });
  }

  async round(): Promise<void> {
    const { rig } = this;
    await rig.db.put(`key${this.#roundEnds.length}`, '');
    if (this.#random.chance(0.3)) rig.aheadMs = this.#pick(CLOCK_ERRORS_MS);
    this.#failureRate = this.#pick([0, 0, 0, 0.3]);
    const action = this.#pick<() => unknown>([
      () => {},
      () => this.follow(),
      () => this.#backUp(),
      () => this.#rotateKey(),
      () => this.#prune(),
      () => this.#archiver?.stop().catch(expectKnown),
      () => this.#restartStore(),
    ]);
    await action();
    await rig.sleep(1_000);
    this.#roundEnds.push(rig.trueTime);
    await rig.sleep(1);
  }

  /** Returns whether the restore succeeded. */
  async checkRestore(hasFault: boolean): Promise<boolean> {
    const present = this.#present();
    const files = new Map(this.rig.files);
    const fault = hasFault ? this.#pick(['key', 'corrupt', 'manifest']) : 'none';
    const { name } = this.#pick(present.slice(-4));
    if (fault === 'corrupt') files.set(name, Uint8Array.of(0));
    // Without points, a backup that lost its manifest looks like one that failed.
    if (fault === 'manifest' && name.includes('/point-')) files.delete(manifestOf(name));
    const store = memoryDestination(
      files,
      fault === 'key' ? [this.#pick(this.#keys.slice(0, 2))] : this.#keys,
    );
    const time = this.#pick([LATEST, LATEST, LATEST, ...this.#roundEnds.slice(-4)]);
    const at = time === LATEST ? undefined : new Date(time).toISOString();
    const result = await restore(store, at).catch(expectKnown);
    if (result === undefined) return false;

    const { id, records, notes } = result;
    // The two cases in which docs/internals/backups.md#unreadable-backups skips an unreadable backup without points.
    const isExcused = ({ name: file, storedAt }: Stored): boolean => {
      const backupId = file.split('/')[0] as string;
      if (!notes.includes(`${backupId} was skipped, because it is unreadable`) || file !== manifestOf(file))
        return false;
      const isContinued = present.some(
        (each) => manifestOf(each.name) === manifestOf(`${id}/`) && each.storedAt > time,
      );
      return isContinued || storedAt - backupStartTime(backupId) > 86_400_000;
    };
    const required = present.filter((each) => !isExcused(each));
    const written = this.#roundEnds.filter((end) => end <= time).length;
    const what = `--at ${at} with the fault ${fault}`;
    expect(records, `an older state for ${what}`).toBeGreaterThanOrEqual(newestAt(required, time));
    expect(records, `a later state for ${what}`).toBeLessThanOrEqual(written);
    return true;
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[this.#random.below(choices.length)] as T;
  }

  #present(): Stored[] {
    return this.#stored.filter(({ name }) => this.rig.files.has(manifestOf(name)));
  }

  /** A write may fail before or after it takes effect. */
  #destination(): Destination {
    const store = memoryDestination(this.rig.files, this.#keys);
    const mayFail = (): void => {
      if (this.#random.chance(this.#failureRate / 2)) throw new Error('connection reset');
    };
    const write: Destination['write'] = async (name, data) => {
      mayFail();
      await store.write(name, data);
      const note = (records: number): unknown =>
        this.#stored.push({ name, records, storedAt: this.rig.trueTime });
      if (name.includes('/point-')) note(recordsOf((await readPointFile(store, name)).header));
      if (name === manifestOf(name))
        note((await readBackupInfo(store, name.split('/')[0] as string)).records);
      mayFail();
    };
    return { ...store, write };
  }

  #backUp(): Promise<unknown> {
    return this.rig.db.admin.backup({ to: this.#destination() }).catch(expectKnown);
  }

  #rotateKey(): void {
    this.#keys = [new Uint8Array(32).fill(this.#keys.length), ...this.#keys];
    this.follow();
  }

  #restartStore(): void {
    const store = this.rig.cluster.store('s1');
    store.crash();
    store.start();
  }

  async #prune(): Promise<void> {
    const store = memoryDestination(this.rig.files, this.#keys);
    const keepForMs = this.#pick([undefined, 4_000, 10_000]);
    const times = [LATEST, ...this.#roundEnds.filter((end) => end >= this.rig.trueTime - (keepForMs ?? 0))];
    const before = this.#present();
    await prune(store, keepForMs);
    for (const time of times)
      expect(newestAt(this.#present(), time), 'a needed state was pruned').toBeGreaterThanOrEqual(
        newestAt(before, time),
      );
  }
}

function manifestOf(name: string): string {
  return name.replace(/\/.*/, '/manifest.json');
}

function expectKnown(error: unknown): undefined {
  if (!(error instanceof FlotillaError || error instanceof CommandFailure)) throw error;
}

async function restore(
  store: Destination,
  at: unknown,
): Promise<{ id: string; records: number; notes: string }> {
  const { id, notes } = await choose(store, { at }).catch((error: Error) => {
    // A time after the last point is refused. The advised time must then give the newest state.
    const advised = /was idle.* use --at (\S+)/.exec(error.message)?.[1];
    if (advised === undefined) throw error;
    return choose(store, { at: advised });
  });
  const source = await (isBackupId(id)
    ? openBackup(store, id)
    : openRestorePoint(store, id, { temporaryFile: memoryFile }));
  return { id, records: recordsOf(source), notes };
}

const successes: boolean[] = [];
// Intact files are refused for a time in a gap, or one that was pruned.
afterAll(() => expect(successes.filter(Boolean).length).toBeGreaterThanOrEqual(0.75 * successes.length));

test.each(seedsOf('newest-restores'))(
  'a restore returns the newest state at or before its time, or fails: seed %i',
  async (seed) => {
    const scenario = new Scenario(seed);
    const { rig } = scenario;
    await rig.run(async () => {
      scenario.follow();
      await rig.next('created');
      for (let round = 0; round < ROUNDS; round++) {
        await scenario.round();
        successes.push(await scenario.checkRestore(false));
        await scenario.checkRestore(true);
      }
    });
  },
);
