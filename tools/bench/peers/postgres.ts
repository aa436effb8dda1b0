// A process of the service on PostgreSQL. Every statement is prepared once per connection.
import pg from 'pg';
import {
  afterTransfer,
  batchesOf,
  newBody,
  OPENING_BALANCE,
  ordersOf,
  type Pair,
  type Service,
} from '../service/service.ts';
import { type Issue, PAGE_SIZE, type Tracker } from '../service/tracker.ts';
import { type ProcessSettings, serve } from '../service/workloads.ts';

const settings: ProcessSettings & { port: number; pool: number } = JSON.parse(process.argv[2] ?? '');
const LOAD_BATCH = 5_000;

/** Free space in a page lets an update stay in it, and leave the index unchanged. */
const SCHEMA = `
  CREATE TABLE orders (customer int, number int, body text NOT NULL, PRIMARY KEY (customer, number)) WITH (fillfactor = 80);
  CREATE TABLE accounts (id int PRIMARY KEY, value int NOT NULL CHECK (value >= 0)) WITH (fillfactor = 80)`;

const ISSUES_SCHEMA = `
  CREATE TABLE issues (
    tenant int, number int, title text NOT NULL, body text NOT NULL, status text NOT NULL, assignee text,
    "updatedAt" bigint NOT NULL, PRIMARY KEY (tenant, number));
  CREATE INDEX ON issues (tenant, "updatedAt", number);
  CREATE INDEX ON issues (tenant, status, "updatedAt", number);
  CREATE INDEX ON issues (tenant, assignee, "updatedAt", number)`;

/** Locks in the order of the IDs, which prevents deadlocks. */
const LOCK_BOTH = 'SELECT id, value FROM accounts WHERE id IN ($1, $2) ORDER BY id FOR NO KEY UPDATE';

const STATEMENTS = {
  get: 'SELECT body FROM orders WHERE customer = $1 AND number = $2',
  list: 'SELECT body FROM orders WHERE customer = $1 ORDER BY number',
  put: 'INSERT INTO orders VALUES ($1, $2, $3) ON CONFLICT (customer, number) DO UPDATE SET body = excluded.body',
  transfer: `
    UPDATE accounts AS target SET value = target.value + CASE target.id WHEN $1 THEN -1 ELSE 1 END
    FROM (${LOCK_BOTH}) AS locked WHERE target.id = locked.id`,
  page: `
    SELECT * FROM issues WHERE tenant = $1 AND status = 'closed' AND ("updatedAt", number) < ($2, $3)
    ORDER BY "updatedAt" DESC, number DESC LIMIT ${PAGE_SIZE}`,
  insert: 'INSERT INTO issues VALUES ($1, $2, $3, $4, $5, $6, $7)',
  update: 'UPDATE issues SET "updatedAt" = $3 WHERE tenant = $1 AND number = $2 RETURNING *',
  lockAccounts: LOCK_BOTH,
  setBalances:
    'UPDATE accounts SET value = CASE id WHEN $1 THEN $3::int ELSE $4::int END WHERE id IN ($1, $2)',
};

const pool = new pg.Pool({
  host: '127.0.0.1',
  port: settings.port,
  user: 'postgres',
  database: 'postgres',
  ssl: false,
  max: settings.pool,
  idleTimeoutMillis: 0,
  pipeline: true,
  options: '-c plan_cache_mode=force_generic_plan',
});

interface Row {
  readonly id: number;
  readonly value: number;
  readonly body: string;
}

async function execute(
  name: keyof typeof STATEMENTS,
  values: readonly unknown[],
  on: pg.Pool | pg.PoolClient = pool,
): Promise<Row[]> {
  return (await on.query<Row>({ name, text: STATEMENTS[name], values: [...values] })).rows;
}

function balancesIn(rows: readonly Row[], accounts: Pair): number[] {
  return accounts.map((account) => Number(rows.find(({ id }) => id === account)?.value));
}

/** The four statements are pipelined, so they take two round trips. */
async function computeTransfer(accounts: Pair): Promise<void> {
  const client = await pool.connect();
  const [, rows] = await Promise.all([client.query('BEGIN'), execute('lockAccounts', accounts, client)]);
  const balances = afterTransfer(balancesIn(rows, accounts));
  await Promise.all([execute('setBalances', [...accounts, ...balances], client), client.query('COMMIT')]);
  // A failure ends the process, so it needs no rollback.
  client.release();
}

const service: Service = {
  async load(customers) {
    await pool.query(SCHEMA);
    for (const orders of batchesOf(ordersOf(customers), LOAD_BATCH))
      await pool.query('INSERT INTO orders SELECT * FROM unnest($1::int[], $2::int[], $3::text[])', [
        orders.map(({ customer }) => customer),
        orders.map(({ number }) => number),
        orders.map(newBody),
      ]);
    await pool.query('INSERT INTO accounts SELECT generate_series(0, $1 - 1), $2', [
      customers,
      OPENING_BALANCE,
    ]);
    await pool.query('VACUUM (FREEZE, ANALYZE)');
  },
  get: async ({ customer, number }) => (await execute('get', [customer, number]))[0]?.body,
  list: async (customer) => (await execute('list', [customer])).map(({ body }) => body),
  put: ({ customer, number }, body) => execute('put', [customer, number, body]),
  transfer: (accounts) => execute('transfer', accounts),
  computeTransfer,
  balances: async () =>
    (await pool.query<Row>('SELECT value FROM accounts ORDER BY id')).rows.map(({ value }) => value),
};

async function issueRows(name: keyof typeof STATEMENTS, values: readonly unknown[]): Promise<Issue[]> {
  return (await execute(name, values)) as unknown as Issue[];
}

const valuesOf = (issue: Issue): unknown[] => [
  issue.tenant,
  issue.number,
  issue.title,
  issue.body,
  issue.status,
  issue.assignee,
  issue.updatedAt,
];

const tracker: Tracker = {
  async load(issues) {
    await pool.query(ISSUES_SCHEMA);
    for (const batch of batchesOf(issues, LOAD_BATCH))
      await pool.query('INSERT INTO issues SELECT * FROM json_populate_recordset(null::issues, $1)', [
        JSON.stringify(batch),
      ]);
    await pool.query('VACUUM (FREEZE, ANALYZE)');
  },
  async page(tenant, cursor = [Number.MAX_SAFE_INTEGER, 0]) {
    const items = await issueRows('page', [tenant, ...(cursor as unknown[])]);
    return { items, cursor: [items.at(-1)?.updatedAt, items.at(-1)?.number] };
  },
  insert: (issue) => execute('insert', valuesOf(issue)),
  update: async (...values) => (await issueRows('update', values))[0],
};

await serve(service, () => tracker, settings);
