import { prefixEnd } from '@flotilla/base';
import {
  CheckKind,
  type Command,
  decodeFilter,
  decodeTransactionCommand,
  FilterKind,
  Flag,
  FrameKind,
  type Mapping,
  Op,
  partsOf,
  type Read,
  ReadKind,
  type TransactionCommand,
  type WatchFilter,
} from '@flotilla/wire';
import { isMarkRequest } from '@flotilla/wire/internal/absence-marks';
import type { KeySet } from './key-set.ts';
import { Level, type Rights } from './rights.ts';
import { ownsSession } from './session-owner.ts';

/** What each operation requires. A new opcode or read kind does not compile without a row here. */

/** What a denied caller lacks. */
export type Need = 'read' | 'write' | 'session' | Exclude<keyof typeof Level, 'none'>;

/** Returns undefined if the request is allowed. */
type Rule<T> = (rights: Rights, request: T) => Need | undefined;

/** A store ignores other frames from clients. The contents of a frame are subject to the tables below. */
export const frameRules: Readonly<Record<number, 'open' | 'by-method' | 'by-key' | 'admin' | undefined>> = {
  [FrameKind.ping]: 'open',
  [FrameKind.admin]: 'by-method',
  [FrameKind.write]: 'by-key',
  [FrameKind.read]: 'by-key',
  [FrameKind.blockedWrite]: 'by-key',
  [FrameKind.blockedRead]: 'by-key',
  [FrameKind.soleWrite]: 'by-key',
  [FrameKind.soleRead]: 'by-key',
  [FrameKind.pinnedRead]: 'by-key',
  [FrameKind.readSnapshot]: 'by-key',
  [FrameKind.poll]: 'by-key',
  [FrameKind.turn]: 'by-key',
  [FrameKind.keyTurn]: 'by-key',
  [FrameKind.pollCancel]: 'open',
  [FrameKind.backup]: 'admin',
  [FrameKind.journal]: 'admin',
};

/** Every other flag is a condition, whose outcome reveals the record. */
const UNCONDITIONAL_FLAGS = Flag.ttl | Flag.keepTtl;

const readsKey: Rule<{ readonly key: Uint8Array }> = ({ read }, { key }) =>
  read.has(key) ? undefined : 'read';

const updatesKey: Rule<Command> = (rights, command) =>
  rights.write.has(command.key) ? readsKey(rights, command) : 'write';

const writesKey: Rule<Command> = (rights, command) => {
  if ((command.flags & ~UNCONDITIONAL_FLAGS) !== 0) return updatesKey(rights, command);
  return rights.write.has(command.key) ? undefined : 'write';
};

/** Whether the set covers a range. In a command, an empty end means unbounded. */
function hasRange(keys: KeySet, from: Uint8Array, to: Uint8Array): boolean {
  return keys.hasRange(from, to.length === 0 ? undefined : to);
}

/** The result names the next key, so this reads too. */
const deletesRange: Rule<Command> = ({ read, write }, { key, value }) => {
  if (!hasRange(write, key, value)) return 'write';
  return hasRange(read, key, value) ? undefined : 'read';
};

const transacts: Rule<Command> = (rights, { op, value }) => {
  const { read, write } = rights;
  const body = decodeTransactionCommand(op as TransactionCommand['op'], value);
  for (const { checks, writes } of partsOf(body)) {
    if (!writes.every(({ key }) => write.has(key))) return 'write';
    // The failure of an increment or an append reveals the record.
    if (writes.some(({ key, update }) => update !== undefined && !read.has(key))) return 'read';
    const mayCheck = checks.every((check) =>
      check.kind === CheckKind.range ? hasRange(read, check.key, check.to) : read.has(check.key),
    );
    if (!mayCheck) return 'read';
  }
  return 'attempt' in body && !ownsSession(rights, body.attempt.session) ? 'session' : undefined;
};

/** Whether a user may queue for a key. That delays other transactions no more than a reservation or an intent does. */
export function mayQueue({ read, write }: Rights, key: Uint8Array): boolean {
  return read.has(key) || write.has(key);
}

/** Whether a user may learn the name of a work queue. Any key under its prefix suffices, so a grant need not cover the jobs. */
export function maySeeQueue({ read }: Rights, prefix: Uint8Array): boolean {
  return read.rangesWithin(prefix).length > 0;
}

export function mayWatch({ read }: Rights, { kind, key }: WatchFilter): boolean {
  return kind === FilterKind.key ? read.has(key) : read.hasRange(key, prefixEnd(key));
}

const watches: Rule<Command> = (rights, { value }) => {
  const filter = decodeFilter(value);
  return filter !== undefined && mayWatch(rights, filter) ? undefined : 'read';
};

const administers: Rule<Command> = ({ level }) => (level === Level.admin ? undefined : 'admin');

/** A rule throws `DecodeError` if the body of its command is malformed. */
export const commandRules: { readonly [O in Op]: Rule<Command> } = {
  [Op.put]: writesKey,
  [Op.delete]: writesKey,
  [Op.expire]: writesKey,
  [Op.append]: updatesKey,
  [Op.increment]: updatesKey,
  [Op.acquire]: updatesKey,
  [Op.leaveQueue]: updatesKey,
  [Op.release]: updatesKey,
  [Op.deleteRange]: deletesRange,
  [Op.prepare]: transacts,
  [Op.commit]: transacts,
  [Op.reserve]: transacts,
  // A leader accepts from clients only a `resolve` that aborts, and refuses the other two even to admins.
  [Op.resolve]: transacts,
  [Op.settle]: administers,
  [Op.dropDecision]: administers,
  [Op.openFeed]: watches,
  [Op.renewFeed]: watches,
  [Op.restore]: administers,
  [Op.closeSession]: (rights, { value }) => (ownsSession(rights, value) ? undefined : 'admin'),
};

const scansRange: Rule<Read> = ({ read }, { key, hasEnd, to }) =>
  read.hasRange(key, hasEnd ? to : undefined) ? undefined : 'read';

const scans: Rule<Read> = (rights, scan) => {
  const { level } = rights;
  const { key, hasEnd, to } = scan;
  // A watch finds a leader by scanning the range that ends before the first key.
  if (hasEnd && to.length === 0 && key.length === 0 && level >= Level.user) return undefined;
  if (isMarkRequest(scan)) return readsKey(rights, scan);
  return scansRange(rights, scan);
};

/** `checkRead` also checks the records, with {@link mayReadRecords}. */
const scansMapped: Rule<Read> = (rights, scan) =>
  rights.read.has((scan.mapping as Mapping).guard) ? scansRange(rights, scan) : 'read';

/** Whether a user may read every record that the entries of a mapped scan can name. */
export function mayReadRecords({ read }: Rights, { recordPrefix }: Mapping): boolean {
  return read.hasRange(recordPrefix, prefixEnd(recordPrefix));
}

export const readRules: { readonly [K in ReadKind]: Rule<Read> } = {
  [ReadKind.get]: readsKey,
  [ReadKind.scan]: scans,
  [ReadKind.scanKeys]: scans,
  [ReadKind.scanWithTtl]: scans,
  [ReadKind.scanExpiries]: scans,
  [ReadKind.scanSizes]: scans,
  [ReadKind.count]: scans,
  [ReadKind.scanMapped]: scansMapped,
  [ReadKind.peek]: readsKey,
  [ReadKind.exists]: readsKey,
};
