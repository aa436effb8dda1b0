import { binaryText, compareBytes, EMPTY_BYTES, equalBytes } from '@flotilla/base';
import {
  CheckKind,
  commutingIncrements,
  hasUpdates,
  type Part,
  partBytes,
  type TransactionCheck,
  type TransactionWrite,
  transactionLimits,
} from '@flotilla/wire';
import { ALL_KEYS, spansOverlap } from '@flotilla/wire/internal/extent';
import type { ClientCore } from '../client-core.ts';
import { intersection } from '../operations/range.ts';
import type { MergedOrigin, ScannedPage } from '../operations/scanned-pages.ts';
import type { ShardId } from '../routing/routes.ts';
import type { Tickets } from './tickets.ts';

/** A check of a range names its shard; the shard of any other follows from its key. */
export type PlacedCheck = TransactionCheck & {
  readonly place?: ShardId;
  /** The start of the whole range. Transactions that conflict over any page of it queue for this key. */
  readonly scanStart?: Uint8Array;
  /** One read can validate all checks that stem from this merged page. */
  readonly merged?: MergedOrigin | undefined;
  /** The records that a check of a range counts. They are needed to divide it when its shard splits. */
  readonly records?: ScannedPage['records'];
};

export interface TransactionRequest {
  readonly checks: readonly PlacedCheck[];
  /** The writes of one key are adjacent and in order. */
  readonly writes: readonly TransactionWrite[];
  /** From {@link newPriority}. It stays the same across retries, so that a transaction ages. */
  readonly priority: number;
  /** Lets the transaction queue for keys that others lock. */
  readonly tickets?: Tickets;
  /** Every check states what the transaction has read, so it held before the commit began. */
  readonly hasOnlyReads?: boolean;
}

/** What one run of a transaction read and wrote. */
export type Footprint = Pick<TransactionRequest, 'checks' | 'writes'>;

const PRIORITIES_PER_MS = 1024;
/** Priorities that are further ahead of the wall clock show that it was set back, and follow it. */
const AHEAD_MS_MAX = 1_000;

/**
 * Returns a unique priority for a new transaction. Stores identify a client's transactions by their priorities, so a
 * burst continues into those of later milliseconds.
 */
export function newPriority(core: ClientCore): number {
  const { clock, random } = core.ports;
  const first = Math.max(0, Math.floor(clock.wallMs())) * PRIORITIES_PER_MS;
  const next = (core.lastPriority ?? random.below(PRIORITIES_PER_MS)) + 1;
  const isCurrent = next >= first && next < first + AHEAD_MS_MAX * PRIORITIES_PER_MS;
  core.lastPriority = isCurrent ? next : first + (next % PRIORITIES_PER_MS);
  return core.lastPriority;
}

type VersionCheck = PlacedCheck & { readonly version: number };

export function isOfPresentKey(check: PlacedCheck): check is VersionCheck {
  return check.kind === CheckKind.version && check.version > 0;
}

/**
 * Returns the reads that a transaction without writes must repeat to validate them, or undefined if it has to commit.
 * Versions never repeat, so present keys that are unchanged at a second read all held between the two. An absent key or
 * a range may have changed and changed back, and needs locks or a stamp.
 */
export function checksToReread(checks: readonly PlacedCheck[]): VersionCheck[] | undefined {
  if (checks.length === 1 && checks[0]?.kind === CheckKind.version) return [];
  const present = checks.filter(isOfPresentKey);
  return present.length < checks.length ? undefined : present;
}

/** Divides a transaction by shard, in ascending order. The checks of a part keep their order. */
export function partsByShard({ routes, ports }: ClientCore, { checks, writes }: TransactionRequest): Part[] {
  const parts = new Map<number, ShardId & { checks: TransactionCheck[]; writes: TransactionWrite[] }>();
  const partOf = ({ key, place }: Pick<PlacedCheck, 'key' | 'place'>) => {
    const id = place ?? routes.map.locate(key, ports.hasher);
    const part = parts.get(id.shard) ?? { shard: id.shard, depth: id.depth, checks: [], writes: [] };
    parts.set(id.shard, part);
    return part;
  };
  for (const check of checks) partOf(check).checks.push(check);
  for (const write of writes) partOf(write).writes.push(write);
  return [...parts.values()].sort((left, right) => left.shard - right.shard);
}

/**
 * Chooses the part that decides the transaction. Its group takes no locks, so it should have the keys that other
 * transactions are most likely to want: counters that are known to be hot, other counters, and then keys that are read and
 * written.
 */
export function homeOf({ homeKeys }: ClientCore, parts: readonly Part[]): Part | undefined {
  const written = parts.filter(({ writes }) => writes.length > 0);
  return (
    written.find(
      ({ writes }) => hasUpdates(writes) && homeKeys.filter(writes.map(({ key }) => key)).length > 0,
    ) ??
    written.find(({ writes }) => hasUpdates(writes)) ??
    written.find(({ checks }) => checks.length > 0) ??
    written[0] ??
    parts[0]
  );
}

/** Omits the increments that can share their locks. A queue would make them commit one at a time. */
export function exclusivePart(part: Part): Part {
  if (!hasUpdates(part.writes)) return part;
  const shared = commutingIncrements(part);
  return { ...part, writes: part.writes.filter(({ key }) => !shared.has(binaryText(key))) };
}

/**
 * Returns the key that is most likely locked, because a shard does not say which. Transactions of the same kind
 * choose the same key.
 */
export function busiestKey({ checks, writes }: Part): Uint8Array | undefined {
  const [first] = checks;
  const write =
    writes.find(({ update }) => update !== undefined) ??
    writes.find(({ key }) => first !== undefined && equalBytes(key, first.key)) ??
    writes[0];
  return write?.key;
}

/**
 * Returns the check that a page still holds within the bounds that its reader consumed, or undefined if it lies outside.
 * Pages cannot be merged: a version in a later page could hide an overwrite in an earlier one.
 */
export function pageCheck(
  page: ScannedPage,
  consumed: Pick<ScannedPage, 'from' | 'to'>,
): PlacedCheck | undefined {
  const { from, to } = intersection(page, consumed);
  if (!spansOverlap({ from, to }, page.bounds ?? ALL_KEYS)) return undefined;
  const inside = page.records.filter(
    ({ key }) => compareBytes(key, from) >= 0 && (to === undefined || compareBytes(key, to) < 0),
  );
  const version = inside.reduce((newest, record) => Math.max(newest, record.version), 0);
  return {
    kind: CheckKind.range,
    place: { shard: page.shard, depth: page.depth },
    key: from,
    to: to ?? EMPTY_BYTES,
    count: inside.length,
    version,
    merged: page.merged,
    records: inside,
  };
}

/**
 * Replaces the range checks of shards that have split with checks of their descendants. These inherit the revision, so any
 * later write still has a greater version. Returns the same request if the result would exceed a limit.
 */
export function followSplits({ routes, ports }: ClientCore, request: TransactionRequest): TransactionRequest {
  const { map } = routes;
  const checks = request.checks.flatMap((check) => {
    const { place, records } = check;
    if (check.kind !== CheckKind.range || !place || !records || !routes.hasSplit(place)) return check;
    const span = { from: check.key, to: check.to.length > 0 ? check.to : undefined };
    const byShard = Map.groupBy(records, ({ key }) => map.locate(key, ports.hasher).shard);
    return map.descendants(place).flatMap((id) => {
      const page = { ...id, ...span, records: byShard.get(id.shard) ?? [], bounds: map.extent(id.shard) };
      const part = pageCheck(page, span);
      return part === undefined ? [] : { ...check, ...part };
    });
  });
  const bytes = partBytes({ shard: 0, checks, writes: request.writes });
  const fits = checks.length <= transactionLimits.checks && bytes <= transactionLimits.bytes;
  return fits ? { ...request, checks } : request;
}
