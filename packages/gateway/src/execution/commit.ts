import {
  ConflictError,
  type Db,
  DeadlineError,
  type KeyRecord,
  type Tx,
  type WriteOptions,
} from '@flotilla/client';
import { toBinary, toBytes } from '../binary.ts';
import { limits } from '../limits.ts';
import { checkResultSize, type Reply, sizeOf } from '../resp/reply.ts';
import { Access, type Entry, NEVER, type Operation, WorkingSet } from './working-set.ts';

/** After this many conflicts, a single key is written by a transaction, which can reserve it. */
const CONDITIONAL_ATTEMPTS = 2;

/** Runs operations on distinct `keys` in order, as one atomic step. Returns their replies once it is durable. */
export async function commit(
  db: Db,
  keys: readonly string[],
  operations: readonly Operation[],
  timeoutMs: number,
): Promise<Reply[]> {
  const access = operations.reduce((bits, operation) => bits | operation.access, 0);
  let deadline: number | undefined;
  for (let attempt = 0; ; attempt++) {
    try {
      return await (keys.length === 1 && attempt < CONDITIONAL_ATTEMPTS
        ? runOnKey(db, keys[0] as string, operations, access)
        : db.transaction((tx) => runInTransaction(db, tx, keys, operations, access)));
    } catch (error) {
      if (!(error instanceof ConflictError)) throw error;
      deadline ??= performance.now() + timeoutMs;
      if (performance.now() > deadline)
        throw new DeadlineError('the key changed during every attempt: nothing was applied');
    }
  }
}

/** Reads in portions, because the size of the values is not known in advance. */
export async function readEach(
  source: Pick<Tx, 'getMany'>,
  keys: readonly string[],
  visit: (key: string, record: KeyRecord | undefined) => void,
): Promise<void> {
  for (let from = 0; from < keys.length; from += limits.batchKeys) {
    const portion = keys.slice(from, from + limits.batchKeys);
    const records = await source.getMany(portion.map(toBytes));
    for (const [at, key] of portion.entries()) visit(key, records[at]);
  }
}

function load(data: WorkingSet, key: string, record: KeyRecord | undefined): void {
  data.load(key, record && toBinary(record.value), record?.version ?? 0);
  data.checkSize();
}

/** An expiry is a separate read. It belongs to the value only if the version is validated afterwards. */
async function loadExpiries(db: Db, entries: Iterable<[string, Entry]>): Promise<void> {
  const now = Date.now();
  await Promise.all(
    Array.from(entries, async ([key, entry]) => {
      entry.expiresAt ??= now + ((await db.ttl(toBytes(key))) ?? 0);
    }),
  );
}

function applyAll(data: WorkingSet, operations: readonly Operation[]): Reply[] {
  data.now = Date.now();
  return operations.map((operation) => {
    const reply = operation.apply(data);
    checkResultSize(sizeOf(reply));
    return reply;
  });
}

function ttlOption({ expiresAt = NEVER }: Entry, now: number): { readonly ttl: number } | undefined {
  return expiresAt === NEVER ? undefined : { ttl: Math.max(1, expiresAt - now) };
}

async function runOnKey(
  db: Db,
  key: string,
  operations: readonly Operation[],
  access: number,
): Promise<Reply[]> {
  const data = new WorkingSet();
  const keyBytes = toBytes(key);
  if (access === Access.expiry) {
    const now = Date.now();
    const ttl = await db.ttl(keyBytes);
    if (ttl !== undefined) data.load(key, '', 0).expiresAt = now + ttl;
    return applyAll(data, operations);
  }
  const reads = access !== Access.write;
  const readsExpiry = (access & Access.expiry) !== 0;
  if (reads) load(data, key, await db.get(keyBytes));
  if (readsExpiry) await loadExpiries(db, data.entries);
  const replies = applyAll(data, operations);
  const entry = data.entries.get(key);
  if (entry?.isChanged === true) {
    let options: WriteOptions | undefined = entry.keepsExpiry
      ? { keepTtl: true }
      : ttlOption(entry, data.now);
    if (reads) options = { ...options, ifVersion: entry.version };
    await (entry.value === undefined
      ? db.delete(keyBytes, options)
      : db.put(keyBytes, toBytes(entry.value), options));
  } else if (readsExpiry) {
    await validate(db, key, entry);
  }
  return replies;
}

async function validate(db: Db, key: string, entry: Entry | undefined): Promise<void> {
  if (entry?.value === undefined) return;
  const version = (await db.get(toBytes(key)))?.version ?? 0;
  if (version !== entry.version) throw new ConflictError(key, entry.version, version);
}

async function runInTransaction(
  db: Db,
  tx: Tx,
  keys: readonly string[],
  operations: readonly Operation[],
  access: number,
): Promise<Reply[]> {
  const data = new WorkingSet();
  const readsExpiry = (access & Access.expiry) !== 0;
  if (access !== Access.write) await readEach(tx, keys, (key, record) => load(data, key, record));
  if (readsExpiry) await loadExpiries(db, data.entries);
  const replies = applyAll(data, operations);
  const changed = [...data.entries].filter(([, entry]) => entry.isChanged);
  // A transaction cannot keep an expiry, so it writes the remaining time.
  await loadExpiries(db, changed);
  const now = Date.now();
  for (const [key, entry] of changed) {
    if (entry.value === undefined) tx.delete(toBytes(key));
    else tx.put(toBytes(key), toBytes(entry.value), ttlOption(entry, entry.keepsExpiry ? now : data.now));
  }
  // The client does not validate a transaction that consists of one read.
  if (readsExpiry && keys.length === 1 && changed.length === 0)
    for (const [key, entry] of data.entries) await validate(db, key, entry);
  return replies;
}
