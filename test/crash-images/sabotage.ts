import type { Event } from './trace.ts';

/** Disks that violate their durability guarantees. The checks must detect each of them. */
export const sabotages: Readonly<Record<string, (event: Event, at: number) => Event>> = {
  'log-without-syncs': (event) => withoutSync(event, 'data/log/data.mdb'),
  'state-without-syncs': (event) => withoutSync(event, 'data/state/data.mdb'),
  'folders-without-syncs': (event) => withoutSync(event, 'data'),
  /** The data pages of a commit are synced, but its meta page is not. */
  'late-commits': (event) => (event.kind === 'write' ? { ...event, isDurable: false } : event),
  'lost-writes': (event, at) =>
    event.kind === 'write' && !event.isDurable && at % 50 === 0
      ? { ...event, data: event.data.subarray(0, 0) }
      : event,
};

function withoutSync(event: Event, path: string): Event {
  return event.kind === 'sync' && event.path === path ? { ...event, from: 0 } : event;
}
