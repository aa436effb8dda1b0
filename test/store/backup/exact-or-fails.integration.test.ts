import { Prng } from '@flotilla/base';
import { BackupError } from '@flotilla/client';
import { readModel } from '@flotilla/client/internal/timelines';
import { afterEach, expect, test, vi } from 'vitest';
import { CommandFailure } from '../../../packages/cli/src/framework/failure.ts';
import { seedsOf } from '../../support/seeds.ts';
import { choose, memoryDestination, prune } from '../../support/store/choose-source.ts';
import { keysOf, openById, SharedDestination, type Site } from '../../support/store/shared-destination.ts';

// Each round adds new keys and none is deleted, so one state continues another exactly if it has all its keys.
// `newest-state.integration.test.ts` covers wrong clocks, key rotations and failing writes.

afterEach(() => vi.restoreAllMocks());

const ROUNDS = 12;
const FAULTS_PER_ROUND = 3;
/** An archiver waits this long before it follows a cluster that lacks the last point. */
const CLONE_WAIT_MS = 300_000;
/** A shorter pause of an archiver counts as covered by the next point. */
const GAP_MS = 61_000;

type Files = Map<string, Uint8Array>;
type Keys = ReadonlySet<string>;

function expectRefusal(error: unknown): undefined {
  if (!(error instanceof BackupError || error instanceof CommandFailure)) throw error;
}

/** The IDs of the complete backups and their points. */
function idsIn(files: Files): string[] {
  return [...files.keys()]
    .filter((name) => /manifest|point-/.test(name) && files.has(name.replace(/\/.*/, '/manifest.json')))
    .map((name) => name.replace('/manifest.json', ''));
}

async function restore(files: Files, at?: string): Promise<Keys> {
  const store = memoryDestination(files);
  return keysOf(await openById(store, (await choose(store, { at })).id));
}

class Scenario {
  readonly world = new SharedDestination();
  readonly #random: Prng;
  readonly #sites: Site[] = [this.world.addSite()];
  readonly #states = new Map<string, Keys>();
  /** The keys of each cluster at the end of each round. */
  readonly #rounds: { readonly at: string; readonly live: readonly Keys[] }[] = [];
  readonly #snapshots: (() => void)[] = [];
  #isOrdinary = true;

  constructor(seed: number) {
    this.#random = new Prng(seed);
  }

  async round(event: 'none' | 'rollback' | 'second cluster'): Promise<void> {
    const { world } = this;
    this.#isOrdinary &&= event === 'none';
    if (event === 'second cluster') this.#sites.push(world.addSite());
    if (event === 'rollback') {
      this.#pick(this.#snapshots.slice(-3))();
      world.skip(this.#pick([1_000, CLONE_WAIT_MS]));
    }
    const site = this.#pick(this.#sites);
    this.#snapshots.push(site.snapshot());
    // After a rollback, the revisions pass those that were lost.
    await site.write(`round${this.#rounds.length}`, event === 'rollback' ? 60 : 1);
    const savers = [() => site.backUp(), () => site.follow()];
    const others = [
      () => site.backUp(memoryDestination(new Map())),
      () => site.stopArchiver().then(() => world.skip(GAP_MS)),
      () => site.use((db) => db.admin.unfollow()),
      async () => site.snapshot()(),
    ];
    const action = this.#pick<() => Promise<unknown>>(
      world.files.size === 0 ? savers : [...savers, ...savers, ...others],
    );
    await action().catch((error: unknown) => expect(error).toMatchObject({ reason: 'backup-running' }));
    await world.sleep(3_000);
    const live = this.#sites.map((each) => each.use((db) => db.scan({ prefix: '' }).toArray()));
    const keys = (await Promise.all(live)).map((records) => new Set(records.map(({ key }) => key)));
    this.#rounds.push({ at: new Date(Date.now()).toISOString(), live: keys });
    await world.sleep(20);
  }

  async check(): Promise<void> {
    const files = new Map(this.world.files);
    const ids = idsIn(files);
    for (const id of ids)
      if (!this.#states.has(id))
        this.#states.set(id, await keysOf(await openById(memoryDestination(files), id)));
    if (this.#isOrdinary) await restore(files);
    await this.#checkRestores(files, ids, 'no fault');
    for (let count = 0; count < FAULTS_PER_ROUND; count++) await this.#checkFault(new Map(files), ids);

    const count = async (): Promise<number> => (await readModel(memoryDestination(files))).timelines.length;
    const before = await count();
    const removed = await this.#checkPrune(files, ids, 'no fault');
    expect(await count(), 'the timelines after a prune').toBe(before);
    // The last backup, and the one with the last point.
    if (this.#isOrdinary)
      expect((await readModel(memoryDestination(files))).backups.length).toBeLessThanOrEqual(2);
    if (this.#random.chance(0.4)) for (const id of removed) await this.world.store.deleteDirectory(id);
  }

  async #checkFault(files: Files, ids: readonly string[]): Promise<void> {
    const [name, bytes] = this.#pick([...files]);
    const isRemoved = this.#random.chance(0.5);
    const at = Math.floor(this.#random.below(1_000) * (bytes.length / 1_000));
    if (isRemoved) files.delete(name);
    else
      files.set(
        name,
        Uint8Array.from(bytes, (byte, index) => (index === at ? ~byte : byte)),
      );
    // Nothing shows that the last point of a backup has existed. The states of later points include that of any other.
    const required = ids.filter((id) => !isRemoved || id !== name);
    const fault = `${name} is ${isRemoved ? 'missing' : 'corrupt'}`;
    await this.#checkRestores(files, required, fault);
    await this.#checkPrune(files, required, fault).catch(expectRefusal);
  }

  async #checkRestores(files: Files, ids: readonly string[], fault: string): Promise<void> {
    const latest = await restore(files).catch(expectRefusal);
    if (latest !== undefined)
      expect(this.#missingFrom([latest], ids), `the latest state, ${fault}`).toEqual([]);
    const { at, live } = this.#pick(this.#rounds.slice(-4));
    const keys = await restore(files, at).catch(expectRefusal);
    if (keys !== undefined) expect(live, `--at ${at}, ${fault}`).toContainEqual(keys);
  }

  async #checkPrune(files: Files, ids: readonly string[], fault: string): Promise<readonly string[]> {
    const removed = await prune(memoryDestination(files));
    const kept = ids.filter((id) => !removed.some((backupId) => id.startsWith(backupId)));
    const states = kept.flatMap((id) => this.#states.get(id) ?? []);
    expect(this.#missingFrom(states, ids), `prune, ${fault}`).toEqual([]);
    return removed;
  }

  /** Returns the IDs whose keys none of the states has in full. */
  #missingFrom(states: readonly Keys[], ids: readonly string[]): string[] {
    return ids.filter(
      (id) => !states.some((keys) => [...(this.#states.get(id) as Keys)].every((key) => keys.has(key))),
    );
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[this.#random.below(choices.length)] as T;
  }
}

test.each(seedsOf('exact-restores'))(
  'each restore is exact or fails, and no prune loses a timeline: seed %i',
  async (seed) => {
    const scenario = new Scenario(seed);
    const event = seed % 3 === 0 ? 'second cluster' : 'rollback';
    await scenario.world.run(async () => {
      for (let round = 0; round < ROUNDS; round++) {
        await scenario.round(round === 5 ? event : round === 9 ? 'rollback' : 'none');
        await scenario.check();
      }
    });
  },
);
