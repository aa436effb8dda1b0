import type { ApplyContext, State } from 'flotilla/raft';

export interface Command {
  readonly type: 'book' | 'cancel';
  readonly seat: string;
  readonly user: string;
}

export interface Booking {
  readonly user: string;
  readonly reference: string;
  readonly bookedAt: Date;
}

export type Result =
  | { readonly status: 'booked'; readonly booking: Booking }
  | { readonly status: 'cancelled' | 'taken' | 'free' };

/** Runs on every node. The reference and the time come from the context, so that all nodes store the same booking. */
export function apply(state: State<Booking>, { type, seat, user }: Command, context: ApplyContext): Result {
  const existing = state.get(seat);
  if (existing !== undefined && existing.user !== user) return { status: 'taken' };
  if (type === 'cancel') {
    if (existing === undefined) return { status: 'free' };
    state.delete(seat);
    return { status: 'cancelled' };
  }
  // A user who did not receive the answer can ask again.
  if (existing !== undefined) return { status: 'booked', booking: existing };
  const booking = { user, reference: `R${context.index}`, bookedAt: new Date(context.timeMs) };
  state.put(seat, booking);
  return { status: 'booked', booking };
}
