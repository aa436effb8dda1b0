import { randomUUID } from 'node:crypto';
import { connect, type Db, type JsonView } from '@flotilla/client';

/** A bank whose accounts are spread over all shards. Each transfer checks a risk limit and leaves an audit record. */

/** The most that one account may send in a day, in cents. */
export const DAILY_LIMIT = 50_000;

export interface Transfer {
  /** Chosen by the caller, so that a repeated request is applied once. */
  readonly id: string;
  readonly from: string;
  readonly to: string;
  readonly cents: number;
  readonly day: string;
}

export type Verdict = 'done' | 'no such account' | 'insufficient funds' | 'over the daily limit';

/** The balance of each account, in cents. */
function accountsOf(db: Db): JsonView<number> {
  return db.json<number>('account/');
}

export function transfer(db: Db, request: Transfer): Promise<Verdict> {
  const { id, from, to, cents, day } = request;
  if (from === to || !Number.isSafeInteger(cents) || cents <= 0)
    throw new RangeError('a transfer needs two accounts and a positive amount');
  return db.transaction(async (tx) => {
    const accounts = accountsOf(db).in(tx);
    // The hash tag keeps an account's audit records in one shard, so the scan below reads only that shard.
    const audits = db.json<Transfer>(`audit/{${from}}/${day}/`).in(tx);
    const [[source, target], earlier] = await Promise.all([accounts.getMany([from, to]), audits.get(id)]);
    if (earlier !== undefined) return 'done';
    if (source === undefined || target === undefined) return 'no such account';
    if (source.value < cents) return 'insufficient funds';
    let sent = 0;
    for await (const audit of audits.scan()) sent += audit.value.cents;
    if (sent + cents > DAILY_LIMIT) return 'over the daily limit';
    accounts.put(from, source.value - cents);
    accounts.put(to, target.value + cents);
    audits.put(id, request);
    return 'done';
  });
}

/** The sum of all accounts at one instant. */
export function total(db: Db): Promise<number> {
  return accountsOf(db).transaction(async (tx) => {
    let cents = 0;
    for await (const account of tx.scan()) cents += account.value;
    return cents;
  });
}

if (import.meta.main) {
  await using db = await connect(process.env.FLOTILLA_ENDPOINTS ?? '127.0.0.1:7401');
  const bank = db.namespace(`examples/bank/${randomUUID()}/`);
  await accountsOf(bank).putMany({ checking: 100_000, savings: 0 });
  const requests = ['t1', 't2', 't3'].map((id) => ({
    id,
    from: 'checking',
    to: 'savings',
    cents: 20_000,
    day: 'monday',
  }));
  const verdicts = await Promise.all(requests.map((request) => transfer(bank, request)));
  console.log(verdicts.sort().join(', '));
  console.log(`total: ${await total(bank)}`);
  await bank.deleteRange({ prefix: '' });
}
