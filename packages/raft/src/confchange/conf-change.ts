import { DecodeError, EMPTY_BYTES, type RaftId, Reader, Writer } from '@flotilla/base';

/**
 * How a conf change takes effect.
 *
 * `auto` uses a simple change for one operation and joint consensus for more; with no operations it leaves
 * the joint configuration. `joint-implicit` always enters a joint configuration, which the leader leaves
 * automatically. `joint-explicit` stays joint until a second change.
 */
export type ConfChangeTransition = 'auto' | 'joint-implicit' | 'joint-explicit';
export type ConfChangeKind = 'add-voter' | 'add-learner' | 'remove' | 'update';

export interface ConfChangeSingle {
  readonly kind: ConfChangeKind;
  readonly id: RaftId;
}

export interface ConfChange {
  readonly transition: ConfChangeTransition;
  readonly changes: readonly ConfChangeSingle[];
  /** Opaque application data. */
  readonly context: Uint8Array;
}

/** Leaves a joint configuration. */
export const LEAVE_JOINT: ConfChange = { transition: 'auto', changes: [], context: EMPTY_BYTES };

// Part of the log format: numbers are positions in these lists and never change.
const TRANSITIONS: readonly ConfChangeTransition[] = ['auto', 'joint-implicit', 'joint-explicit'];
const KINDS: readonly ConfChangeKind[] = ['add-voter', 'remove', 'update', 'add-learner'];
const FORMAT = 1;
const CHANGES_MAX = 256;
const CONTEXT_BYTES_MAX = 1 << 20;

export function isLeaveJoint(change: ConfChange): boolean {
  return change.transition === 'auto' && change.changes.length === 0;
}

/** True if the change goes through a joint configuration. */
export function entersJoint(change: ConfChange): boolean {
  return change.transition !== 'auto' || change.changes.length > 1;
}

/** Returns the reason why the change cannot be encoded, or undefined if it is valid. */
export function confChangeProblem(change: ConfChange): string | undefined {
  if (change.changes.length > CHANGES_MAX) return `${change.changes.length} operations in one conf change`;
  if (change.context.length > CONTEXT_BYTES_MAX) return `a context of ${change.context.length} bytes`;
  for (const { id } of change.changes) {
    if (!Number.isSafeInteger(id) || id < 0) return `${id} is not a raft id`;
  }
  return undefined;
}

/** Encodes the change as entry data. A leave-joint change without a context is empty. */
export function encodeConfChange(change: ConfChange): Uint8Array {
  if (isLeaveJoint(change) && change.context.length === 0) return EMPTY_BYTES;
  const out = new Writer(8 + change.changes.length * 9 + change.context.length);
  out.u8(FORMAT);
  out.u8(TRANSITIONS.indexOf(change.transition));
  out.u16(change.changes.length);
  for (const single of change.changes) {
    out.u8(KINDS.indexOf(single.kind));
    out.u53(single.id);
  }
  out.bytes32(change.context);
  return out.finish();
}

/** Decodes entry data. Throws {@link DecodeError} if it is malformed. */
export function decodeConfChange(data: Uint8Array): ConfChange {
  if (data.length === 0) return LEAVE_JOINT;
  const from = new Reader(data);
  const format = from.u8();
  if (format !== FORMAT) throw new DecodeError(`conf change format ${format} is not known`, { format });
  const transition = nameOf(TRANSITIONS, from.u8(), 'transition');
  const count = from.u16();
  if (count > CHANGES_MAX) throw new DecodeError(`${count} operations in one conf change`, { count });
  const changes: ConfChangeSingle[] = [];
  for (let at = 0; at < count; at++) {
    const kind = nameOf(KINDS, from.u8(), 'operation');
    changes.push({ kind, id: from.u53() });
  }
  const context = from.bytes32(CONTEXT_BYTES_MAX);
  from.expectEnd();
  return { transition, changes, context };
}

function nameOf<Name>(names: readonly Name[], code: number, what: string): Name {
  const name = names[code];
  if (name === undefined) throw new DecodeError(`conf change ${what} ${code} is not known`, { code });
  return name;
}
