import assert from 'node:assert/strict';
import type { Prng } from '@flotilla/base';
import { type Db, DuplicateError, FlotillaError, IndexNotReadyError, type KeyRecord } from '@flotilla/client';
import type { TestCluster } from '@flotilla/testkit';
import {
  type Application,
  applicationOf,
  INDEXES,
  PERMANENT,
  type Row,
  type Subject,
} from './application.ts';
import { Choices, constantRows, FIRST_TENANT } from './choices.ts';
import { type Call, checkHistory, type Outcome } from './history.ts';
import { matches, nameOf, type Paging, page, type Query, type Step, seenBy, Table, update } from './steps.ts';
import { checkStored } from './stored.ts';

/** Uses one collection from several processes, and records what they see. */

export interface World {
  readonly cluster: TestCluster;
  readonly random: Prng;
  /** Those at odd positions run the newer version. */
  readonly clients: readonly Db[];
  note(event: string): void;
}

const CALLS_PER_ROUND = 4;
const MIGRATIONS = ['m', 'n'];
const DROPPED = Object.keys(INDEXES).filter((name) => name !== PERMANENT);
const FAULTS = /^FLOTILLA_(DEADLINE|UNAVAILABLE|OVERLOADED|ABORTED|SNAPSHOT_LOST)$/;

/** Throws unless a fault can cause the error. */
export function tolerate(error: unknown): undefined {
  if (!(error instanceof FlotillaError && FAULTS.test(error.code))) throw error;
}

function byName(rows: readonly Row[]): unknown {
  return Object.fromEntries(rows.map((row) => [nameOf(row), seenBy({ isNewer: true }, row)]));
}

export class Trial {
  readonly #world: World;
  readonly #subject: Subject;
  readonly #apps: readonly Application[];
  readonly #choices: Choices;
  readonly #constant: readonly Row[];
  readonly #calls: Call[] = [];
  /** By name, the last step before the migration's first call, and when a call of it has returned. */
  readonly #migrations = new Map<string, { readonly lastOrigin: number; end: number }>();
  /** The steps that may have stored their record after the round that began them. */
  readonly #lateOrigins = new Set<number>();
  #originBeforeRound = 0;
  #clock = 0;
  #commits = 0;
  #builds = 0;

  constructor(world: World, subject: Subject, constantRecords: number) {
    this.#world = world;
    this.#subject = subject;
    this.#apps = world.clients.map((db, at) => applicationOf(db, subject, at % 2 === 1));
    this.#choices = new Choices(world.random, subject);
    this.#constant = constantRows(constantRecords);
  }

  async start(): Promise<void> {
    const older = this.#apps[2] as Application;
    const records = this.#constant.map((row) => ({ ...(seenBy(older, row) as Row), marks: '' }));
    await older.db.transaction((tx) =>
      Promise.all(records.map((record) => older.records.in(tx).insert(record))),
    );
  }

  /** Every process writes, while one pages, and one or two change the indexes or migrate. */
  async round(): Promise<void> {
    this.#originBeforeRound = this.#choices.origin;
    const app = this.#choices.pick(this.#apps);
    await Promise.all([
      ...this.#apps.map((each) => this.#use(each)),
      this.#pause(20).then(() => this.#pageThrough(app, this.#choices.query(app), 4)),
      this.#operate(),
      this.#world.random.chance(0.5) && this.#pause(20).then(() => this.#operate()),
    ]);
  }

  /** Without faults or duplicates, all work must finish, and the newer indexes must return the table. */
  async finish(): Promise<void> {
    const newer = this.#apps[1] as Application;
    for (const name of this.#migrations.keys()) await this.#migrate(newer, name, {});
    for (let attempt = 0; ; attempt++) {
      const error = await newer.records.buildIndexes().then(
        () => undefined,
        (thrown: unknown) => thrown,
      );
      if (error === undefined) break;
      if (!(error instanceof DuplicateError) || attempt === 20) throw error;
      const key = { tenant: FIRST_TENANT, ...error.key } as Row;
      await this.#call(newer, [update(newer, key, { slug: null }, false)]);
    }
    for (const index of ['bySlug', 'byPriority'] as const) {
      const query = { tenant: this.#choices.pick(this.#choices.tenants), index, equal: [] };
      assert.ok(await this.#pageThrough(newer, query, 2, 100), `${index} is not ready after its build`);
    }
  }

  /** Call it before reading the keys of one instant. It returns the check of those keys, which returns the ready indexes. */
  beginAudit(): (records: readonly KeyRecord[]) => string[] {
    const start = ++this.#clock;
    return (records) => {
      const { rows, ready } = checkStored(this.#subject, records, this.#world.note);
      const steps = [{ text: 'snapshot', apply: (table: Table) => byName(table.rows) }];
      this.#calls.push({ steps, start, end: ++this.#clock, outcome: { results: [byName(rows)] } });
      for (const row of rows)
        for (const [name, { lastOrigin, end }] of this.#migrations) {
          const changes = row.marks.split(name).length - 1;
          const isDue = end < start && row.origin <= lastOrigin && !this.#lateOrigins.has(row.origin);
          assert.ok(isDue ? changes === 1 : changes <= 1, `${name} changed ${nameOf(row)} ${changes} times`);
        }
      return ready;
    };
  }

  checkHistory(): void {
    const applied = checkHistory(Table.of(this.#constant), this.#calls);
    for (let at = 0; at < applied; at++) this.#world.note('unknown outcomes that took effect');
  }

  #pause(msMax: number): Promise<void> {
    return this.#world.cluster.advance(this.#world.random.below(msMax));
  }

  async #use(app: Application): Promise<void> {
    const { random, note } = this.#world;
    const choices = this.#choices;
    for (let left = CALLS_PER_ROUND; left > 0; left--) {
      await this.#pause(15);
      if (random.chance(0.15)) {
        await this.#call(app, [choices.read(app)]);
        continue;
      }
      const firstOrigin = choices.origin + 1;
      const length = random.chance(0.25) ? 2 + random.below(3) : 1;
      const steps = Array.from({ length }, (_, at) =>
        at < length - 1 && random.chance(0.4) ? choices.read(app) : choices.write(app),
      );
      const lastOrigin = choices.origin;
      // A short timeout often ends during the commit.
      const options = random.chance(0.15) ? { timeout: (2 + random.below(6)) * length } : {};
      const outcome = await this.#call(app, steps, options);
      if (outcome === 'unknown')
        for (let origin = firstOrigin; origin <= lastOrigin; origin++) this.#lateOrigins.add(origin);
      else if (outcome !== undefined && 'results' in outcome) {
        this.#commits++;
        note(`commits of the ${app.isNewer ? 'newer' : 'older'} version`);
        if (this.#builds > 0) note('commits during a build');
      }
    }
  }

  /** A transaction starts its steps in turn or at once, and may then wait, so that its reads become stale. */
  #transact({ db, records }: Application, steps: readonly Step[], options: object): Promise<unknown[]> {
    const { random } = this.#world;
    const [isAtOnce, waits] = [random.chance(0.5), random.chance(0.3)];
    return db.transaction(async (tx) => {
      const results = isAtOnce ? await Promise.all(steps.map((step) => step.run(records.in(tx)))) : [];
      for (const step of steps.slice(results.length)) results.push(await step.run(records.in(tx)));
      if (waits) await this.#pause(30);
      return results;
    }, options);
  }

  /** Returns undefined if the call has failed without an effect. */
  async #call(app: Application, steps: readonly Step[], options: object = {}): Promise<Outcome | undefined> {
    const { note } = this.#world;
    const start = ++this.#clock;
    const [first] = steps as [Step];
    const kind = steps.length > 1 ? 'transaction' : first.text.split(' ')[0];
    let outcome: Outcome | undefined;
    try {
      outcome = {
        results:
          steps.length > 1
            ? await this.#transact(app, steps, options)
            : [await first.run(app.records, options)],
      };
      note(`calls: ${kind}`);
    } catch (error) {
      if (error instanceof DuplicateError) {
        outcome = { duplicate: error.index };
        note(`duplicates in ${error.index}`);
      } else if (error instanceof IndexNotReadyError && DROPPED.includes(error.details?.index as string)) {
        note('queries of an index that was not ready');
      } else {
        tolerate(error);
        if ((error as FlotillaError).outcome === 'unknown') outcome = 'unknown';
        note(outcome === 'unknown' ? 'unknown outcomes' : 'calls that a fault ended without effect');
      }
    }
    if (outcome !== undefined) this.#calls.push({ steps, start, end: ++this.#clock, outcome });
    return outcome;
  }

  /** The history checks each page. Returns whether it has reached the last. */
  async #pageThrough(app: Application, query: Query, pagesMax: number, size?: number): Promise<boolean> {
    const { random, note } = this.#world;
    const constant = this.#constant.filter((row) => matches(query, row)).map(({ id }) => id);
    const limit = size ?? Math.ceil(constant.length / 3) + 1 + random.below(2);
    let paging: Paging = { limit, reverse: random.chance(0.5) };
    const seen: number[] = [];
    for (let pages = 1; pages <= pagesMax; pages++) {
      const step = page(app, query, paging, (items, cursor) => {
        seen.push(...items.map(({ id }) => id).filter((id) => constant.includes(id)));
        paging = {
          ...paging,
          after: cursor === undefined ? undefined : { cursor, last: items.at(-1) as Row },
        };
      });
      const outcome = await this.#call(app, [step]);
      if (outcome === undefined || outcome === 'unknown') return false;
      if (paging.after === undefined) {
        seen.sort((left, right) => left - right);
        assert.deepEqual(seen, constant, 'paging has repeated or skipped an unchanged record');
        if (pages > 1) note('queries paged to their end');
        return true;
      }
      await this.#pause(15);
    }
    return false;
  }

  async #operate(): Promise<void> {
    const { random, note } = this.#world;
    const choices = this.#choices;
    const app = choices.pick(this.#apps);
    const stop = new AbortController();
    const options = { signal: stop.signal, onProgress: () => {} };
    if (random.chance(0.15)) void this.#pause(60).then(() => stop.abort());
    else if (random.chance(0.2)) options.onProgress = () => void (random.chance(0.5) && stop.abort());
    const kind = choices.pick(['build', 'build', 'build', 'drop', 'drop', 'migration']);
    const commits = this.#commits;
    try {
      if (kind === 'build')
        await this.#build(random.chance(0.8) ? (this.#apps[1] as Application) : app, options);
      else if (kind === 'drop') await app.records.dropIndex(choices.pick(DROPPED), options);
      else await this.#migrate(app, choices.pick(MIGRATIONS), options);
      note(`${kind}s finished`);
      if (this.#commits > commits) note(`${kind}s finished beside commits`);
    } catch (error) {
      if (kind === 'build' && error instanceof DuplicateError && error.index === 'bySlug')
        note('builds ended by a duplicate');
      else if (kind === 'build' && error instanceof IndexNotReadyError) note('builds ended by a drop');
      else {
        tolerate(error);
        note(`${kind}s ${stop.signal.aborted ? 'interrupted' : 'ended by a fault'}`);
      }
    }
  }

  async #build({ records }: Application, options: { onProgress(): void }): Promise<void> {
    const { note } = this.#world;
    if (this.#builds++ > 0) note('builds beside another');
    const commits = this.#commits;
    try {
      const progress = (await records.buildIndexes(options)) as { records: number };
      if (progress.records > 0 && this.#commits > commits)
        note('builds finished that read records beside commits');
    } finally {
      this.#builds--;
    }
  }

  async #migrate({ records }: Application, name: string, options: object): Promise<void> {
    const migration = this.#migrations.getOrInsert(name, {
      lastOrigin: this.#originBeforeRound,
      end: Number.POSITIVE_INFINITY,
    });
    await records.migrate(name, (record) => ({ ...record, marks: record.marks + name }), options);
    migration.end = Math.min(migration.end, ++this.#clock);
  }
}
