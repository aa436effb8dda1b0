import { seededRandom } from '../../../packages/cli/src/measure/bench/random.ts';
import { expectRecords } from '../slices/data-set.ts';
import type { Operation } from '../slices/generator.ts';
import { newBody } from './service.ts';

/** The service's issue tracker: one table with three indexes, which each system implements. */

const TENANTS = 20;
const ISSUES_PER_TENANT = 3_000;
/** The tenant after the others has ten times their issues. */
const LARGE_TENANT = TENANTS;
const DEEP_PAGE = 100;
export const PAGE_SIZE = 25;

export interface Issue {
  tenant: number;
  number: number;
  title: string;
  body: string;
  status: 'open' | 'closed';
  assignee: string | null;
  updatedAt: number;
}

export interface Tracker {
  load(issues: Iterable<Issue>): Promise<void>;
  /** Returns the closed issues that were changed last, and the cursor of the next page. */
  page(
    tenant: number,
    cursor?: unknown,
  ): Promise<{ readonly items: readonly unknown[]; readonly cursor: unknown }>;
  insert(issue: Issue): Promise<unknown>;
  /** Moves the issue in all three indexes, and returns it. */
  update(tenant: number, number: number, updatedAt: number): Promise<Issue | undefined>;
}

export type TrackerWorkload = 'page' | 'insert' | 'update' | 'load-issues';

export interface TrackerSettings {
  readonly seed: number;
  /** Reads the pages of the large tenant, or the hundredth page, or builds an index while it updates. */
  readonly variant?: 'large' | 'deep' | 'building' | undefined;
}

function issueOf(tenant: number, number: number): Issue {
  const body = newBody();
  const status = number % 10 === 0 ? 'open' : 'closed';
  const assignee = number % 5 === 0 ? null : `user${number % 19}`;
  return {
    tenant,
    number,
    title: body.slice(0, 40),
    body: body.slice(40, 300),
    status,
    assignee,
    updatedAt: 1.7e12 + ((number * 7_919) % 1e9),
  };
}

export function* allIssues(): Iterable<Issue> {
  for (let tenant = 0; tenant <= LARGE_TENANT; tenant++)
    for (let number = 0; number < ISSUES_PER_TENANT * (tenant === LARGE_TENANT ? 10 : 1); number++)
      yield issueOf(tenant, number);
}

export function trackerOperations(
  tracker: Tracker,
  { seed, variant }: TrackerSettings,
): Record<TrackerWorkload, Operation> {
  const random = seededRandom(seed);
  const cursors = new Map<number, Promise<unknown>>();
  const deepCursor = async (tenant: number): Promise<unknown> => {
    let cursor: unknown;
    for (let page = 1; page < DEEP_PAGE; page++) ({ cursor } = await tracker.page(tenant, cursor));
    return cursor;
  };
  let next = seed * 1e8;
  return {
    async page() {
      const tenant = variant === 'large' ? LARGE_TENANT : random(TENANTS);
      const cursor = variant === 'deep' ? await cursors.getOrInsertComputed(tenant, deepCursor) : undefined;
      expectRecords((await tracker.page(tenant, cursor)).items.length, PAGE_SIZE);
    },
    insert: () => tracker.insert(issueOf(random(TENANTS), next++)),
    async update() {
      const updatedAt = 1.8e12 + next++;
      const issue = await tracker.update(random(TENANTS), random(ISSUES_PER_TENANT), updatedAt);
      expectRecords(Number(issue?.updatedAt) === updatedAt ? 1 : 0, 1);
    },
    'load-issues': () => tracker.load(allIssues()),
  };
}
