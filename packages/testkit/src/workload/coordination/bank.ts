import { resultOf, runTask, type Task } from '@flotilla/base';
import type { CutRecord } from '../../checkers/backup-cut.ts';
import { CheckFailure } from '../../checkers/failure.ts';
import { getManyAtomically, scanAtomically } from '../atomic-reads.ts';
import type { Activity } from './activity.ts';
import { type Caller, type Found, formatFound } from './caller.ts';
import { atomic, type SimTransaction, transact } from './transaction.ts';

const ACCOUNTS = 5;
const CONCURRENT_TRANSFERS = 6;
/** The lowest balance that a transfer may leave. An absent account has a balance of 0. */
const BALANCE_MIN = -3;

interface Branch {
  readonly prefix: string;
  readonly accounts: readonly string[];
  /** Accounts with a balance of 0 are deleted, so keys disappear and return. */
  readonly closesAccounts: boolean;
}

/** The accounts with a hash tag share a shard, so a scan needs several pages of it. */
const BRANCHES: readonly Branch[] = ['{bank}', '', '', ''].map((tag, number) => {
  const prefix = `bank/${number}/`;
  const accounts = Array.from({ length: ACCOUNTS }, (_, at) => `${prefix}${at === 0 ? '' : tag}${at}`);
  return { prefix, accounts, closesAccounts: number % 2 === 1 };
});

type Accounts = readonly (Found | undefined)[];

/** Transfers between the accounts of a branch. Every consistent view of a branch has a total of 0 and no overdraft. */
export class Bank implements Activity {
  readonly keys: readonly string[] = BRANCHES.flatMap(({ accounts }) => accounts);

  *step(caller: Caller): Task {
    const branch = caller.pick(BRANCHES);
    const dice = caller.random.below(100);
    if (dice < 5) yield* transferTogether(caller, branch);
    else if (dice < 15) yield* atomic(caller, (tx) => transferUnread(caller, tx, branch));
    else if (dice < 70) yield* transact(caller, (tx) => transfer(caller, tx, branch));
    else if (dice < 82) yield* audit(caller, branch);
    else if (dice < 94) yield* readAtomically(caller, branch);
    else yield* readTwice(caller, branch);
  }

  *finish(caller: Caller): Task {
    for (const branch of BRANCHES) while (!(yield* audit(caller, branch)));
  }
}

/** Checks the totals of all branches in a complete copy of the data. */
export function checkBranches(reader: string, records: ReadonlyMap<string, CutRecord>): void {
  for (const branch of BRANCHES) {
    const accounts = branch.accounts.map((key) => {
      const record = records.get(key);
      return record?.value === undefined ? undefined : { ...record, key, value: record.value };
    });
    checkTotal(reader, branch, accounts);
  }
}

function balanceOf(account: Found | undefined): number {
  return Number(account?.value ?? 0);
}

function* scanAccounts(tx: SimTransaction, { prefix, accounts }: Branch): Task<Accounts> {
  const records = yield* tx.scan(prefix, ACCOUNTS);
  return accounts.map((name) => records.find(({ key }) => key === name));
}

function* transfer(caller: Caller, tx: SimTransaction, branch: Branch): Task {
  const { random } = caller;
  const from = caller.pick(branch.accounts);
  const to = caller.pick(branch.accounts.filter((key) => key !== from));
  const records = yield* random.chance(0.1) ? scanAccounts(tx, branch) : tx.getMany([from, to]);
  const amount = 1 + random.below(2);
  const balance = (name: string): number => balanceOf(records.find((record) => record?.key === name));
  if (balance(from) - amount < BALANCE_MIN) return;
  const set = (key: string, value: number): void =>
    tx.write(key, value === 0 && branch.closesAccounts ? undefined : String(value));
  set(from, balance(from) - amount);
  set(to, balance(to) + amount);
}

function transferUnread(caller: Caller, tx: SimTransaction, { accounts }: Branch): void {
  const from = caller.pick(accounts);
  const amount = 1 + caller.random.below(2);
  tx.update('increment', from, `${-amount},${BALANCE_MIN},`);
  tx.update('increment', caller.pick(accounts.filter((key) => key !== from)), `${amount}`);
}

/** Concurrent increments of three accounts, whose intents share keys and compete for the lower bound. */
function transferTogether(caller: Caller, branch: Branch): Task {
  const accounts = branch.accounts.slice(0, 3);
  return resultOf((done) => {
    let left = CONCURRENT_TRANSFERS;
    function* one(): Task {
      yield* atomic(caller, (tx) => transferUnread(caller, tx, { ...branch, accounts }));
      if (--left === 0) done();
    }
    for (let at = 0; at < CONCURRENT_TRANSFERS; at++)
      runTask(one(), { schedule: (step) => caller.client.timers.soon(step) });
  });
}

/** Returns whether the audit committed. */
function* audit(caller: Caller, branch: Branch): Task<boolean> {
  const records = yield* transact(caller, (tx) =>
    caller.random.chance(0.4) ? scanAccounts(tx, branch) : tx.getMany(branch.accounts),
  );
  if (records !== undefined) checkTotal(`an audit by ${caller.name}`, branch, records);
  return records !== undefined;
}

function* readAtomically(caller: Caller, branch: Branch): Task {
  const { core, random } = caller;
  const timeoutMs = caller.timeoutMs();
  const { failure, records } = yield* random.chance(0.5)
    ? getManyAtomically(core, branch.accounts, timeoutMs)
    : scanAtomically(core, branch.prefix, { reverse: random.chance(0.5), limit: ACCOUNTS, timeoutMs });
  if (failure !== undefined) caller.failRead(failure);
  caller.completed(() => `read ${records.map((each) => formatFound(each.key, each)).join(', ')} atomically`);
  const accounts = branch.accounts.map((name) => records.find(({ key }) => key === name));
  checkTotal(`an atomic read by ${caller.name}`, branch, accounts);
}

/**
 * Checks the balances without a transaction. Versions never repeat, so accounts that two plain reads find unchanged
 * all had these balances in between.
 */
function* readTwice(caller: Caller, branch: Branch): Task {
  const first = yield* caller.getMany(branch.accounts);
  const second = yield* caller.getMany(branch.accounts);
  if (first.every((record, at) => record !== undefined && record.version === second[at]?.version))
    checkTotal(`plain reads by ${caller.name}`, branch, first);
}

function checkTotal(reader: string, { prefix, accounts }: Branch, records: Accounts): void {
  const total = records.reduce((sum, record) => sum + balanceOf(record), 0);
  if (total === 0 && records.every((record) => balanceOf(record) >= BALANCE_MIN)) return;
  const story = accounts.map((key, at) => formatFound(key, records[at]));
  const fault = total === 0 ? `a balance below ${BALANCE_MIN}` : `a total of ${total} instead of 0`;
  throw new CheckFailure('bank', `${reader} found ${fault} in ${prefix}`, story);
}
