import type { ReadonlyState, State, VersionedContext } from 'flotilla/raft';

/** Version 2 adds the outbox. */
export const applyVersion = 2;

interface Change {
  readonly type: 'book' | 'cancel';
  readonly seat: string;
  readonly user: string;
}

/** `trim` deletes the events up to and including an index from the outbox. */
export type Command = Change | { readonly type: 'trim'; readonly index: number };

/** @public */
export interface Booking {
  readonly user: string;
  readonly reference: string;
  readonly bookedAt: Date;
}

/** A change that has taken effect, with the index of its command. */
export interface SeatEvent extends Change {
  readonly index: number;
}

export type Value = Booking | SeatEvent;

export type Result =
  | { readonly status: 'booked'; readonly booking: Booking }
  | { readonly status: 'cancelled' | 'taken' | 'free' | 'trimmed' };

/** The prefix of the events' keys. It sorts after every seat. */
export const OUTBOX = '~outbox/';

/** The padding makes the keys sort by index. */
function eventKey(index: number): string {
  return OUTBOX + String(index).padStart(16, '0');
}

export function oldestEvents(state: ReadonlyState<Value>, limit: number): SeatEvent[] {
  return state.scan({ prefix: OUTBOX, limit }).map(([, event]) => event as SeatEvent);
}

/** Runs on every node. The reference and the time come from the context, so that all nodes store the same booking. */
export function apply(state: State<Value>, command: Command, context: VersionedContext): Result {
  if (command.type === 'trim') {
    for (const [key] of state.scan({ prefix: OUTBOX, end: eventKey(command.index + 1) })) state.delete(key);
    return { status: 'trimmed' };
  }
  const { type, seat, user } = command;
  const { index, timeMs, version } = context;
  const existing = state.get(seat) as Booking | undefined;
  if (existing !== undefined && existing.user !== user) return { status: 'taken' };
  // A user who did not receive the answer can ask again.
  if (type === 'book' && existing !== undefined) return { status: 'booked', booking: existing };
  if (type === 'cancel' && existing === undefined) return { status: 'free' };

  if (version >= 2) state.put(eventKey(index), { index, type, seat, user });
  if (type === 'cancel') {
    state.delete(seat);
    return { status: 'cancelled' };
  }
  const booking = { user, reference: `R${index}`, bookedAt: new Date(timeMs) };
  state.put(seat, booking);
  return { status: 'booked', booking };
}
