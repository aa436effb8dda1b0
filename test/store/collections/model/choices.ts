import type { Prng } from '@flotilla/base';
import { type Application, DEFAULT_PRIORITY, type Row, type Subject } from './application.ts';
import { count, get, type Key, page, type Query, remove, type Step, store, update } from './steps.ts';

/** Chooses records and calls at random. */

export const FIRST_TENANT = 'a';
const STATUSES = ['open', 'closed', 'stale'];
/** They lie before, among and after the constant records, on both sides of the end of a build's first step. */
const IDS = [-2, 0, 41, 121, 205, 209, 300, 301];

/** Records that only migrations change. Their IDs are even and positive. */
export function constantRows(length: number): Row[] {
  return Array.from({ length }, (_, at) => ({
    tenant: FIRST_TENANT,
    id: 2 * at + 2,
    code: null,
    slug: `c${at}`,
    status: STATUSES[at % 3] as string,
    rank: at % 40,
    updates: 0,
    origin: 0,
    priority: DEFAULT_PRIORITY,
  }));
}

export class Choices {
  readonly #random: Prng;
  readonly #subject: Subject;
  readonly #tenants = [FIRST_TENANT];
  /** The number of the last step that stores a record. */
  origin = 0;

  constructor(random: Prng, subject: Subject) {
    this.#random = random;
    this.#subject = subject;
  }

  get tenants(): readonly string[] {
    return this.#tenants;
  }

  pick<T>(values: readonly T[]): T {
    return values[this.#random.below(values.length)] as T;
  }

  write(app: Application): Step {
    const random = this.#random;
    const row = { ...this.#key(), ...this.#fields(), updates: 0, origin: ++this.origin };
    if (this.#subject.isPartitioned && random.chance(0.06)) {
      this.#tenants.push(`t${this.#tenants.length}`);
      return store(app, 'insert', { ...row, tenant: this.#tenants.at(-1) as string });
    }
    const kind = random.below(10);
    if (kind < 5) return store(app, kind < 3 ? 'insert' : 'put', row);
    if (kind > 7) return remove(app, row);
    const patch = Object.entries(this.#fields()).filter(
      ([field]) => (app.isNewer || field !== 'priority') && random.chance(0.5),
    );
    return update(app, row, Object.fromEntries(patch), random.chance(0.5));
  }

  read(app: Application): Step {
    const kind = this.#random.below(3);
    if (kind === 0) return get(app, this.#key());
    if (kind === 1) return count(app, this.query(app));
    return page(app, this.query(app), {
      limit: 1 + this.#random.below(12),
      reverse: this.#random.chance(0.5),
    });
  }

  query({ isNewer }: Application): Query {
    const { tenant } = this.#key();
    const { status, priority, rank } = this.#fields();
    const range = this.#random.chance(0.7) ? { gt: rank - 5, lte: rank + 3 } : undefined;
    const queries: Query[] = [
      { tenant, index: 'primary', equal: [], range: { gt: this.pick([-3, 190]), lte: this.pick([41, 300]) } },
      { tenant, index: 'byCode', equal: this.pick([[], [null], ['k1']]) },
      { tenant, index: 'byStatus', equal: [status], range },
      { tenant, index: 'bySlug', equal: [] },
      { tenant, index: 'byPriority', equal: [priority], range },
    ];
    return this.pick(isNewer ? queries : queries.slice(0, 3));
  }

  #key(): Key {
    const tenant = this.#random.chance(0.6) ? FIRST_TENANT : this.pick(this.#tenants.slice(-2));
    return { tenant, id: this.pick(IDS) };
  }

  #fields(): Pick<Row, 'code' | 'slug' | 'status' | 'rank' | 'priority'> {
    const random = this.#random;
    return {
      code: random.chance(0.4) ? null : `k${random.below(12)}`,
      slug: random.chance(0.2) ? null : `s${random.below(20)}`,
      status: this.pick(STATUSES),
      rank: random.below(10) - 4,
      priority: this.pick([1, DEFAULT_PRIORITY]),
    };
  }
}
