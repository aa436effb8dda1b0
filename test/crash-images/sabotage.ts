import type { Event } from './trace.ts';

/** Disks that violate their durability guarantees. The checks must detect each of them. */
export const sabotages: Readonly<Record<string, (event: Event, at: number) => Event>> = {
  'log-without-syncs': (event) =>
    event.kind === 'write' && isLogWrite(event) ? { ...event, isDurable: false } : event,
  'segment-names-without-syncs': (event) => withoutSync(event, 'data/wal'),
  'state-without-syncs': (event) => withoutSync(event, 'data/state/data.mdb'),
  'folders-without-syncs': (event) => withoutSync(event, 'data'),
  /** The data pages of a state commit are synced, but its meta page is not. */
  'late-commits': (event) =>
    event.kind === 'write' && !isLogWrite(event) ? { ...event, isDurable: false } : event,
  'lost-writes': (event, at) =>
    event.kind === 'write' && event.path === 'data/state/data.mdb' && at % 10 === 0
      ? { ...event, data: event.data.subarray(0, 0) }
      : event,
  'lost-log-writes': (event) =>
    event.kind === 'write' && isLogWrite(event) && event.offset % 20_480 === 0
      ? { ...event, data: event.data.subarray(0, 0) }
      : event,
};

function isLogWrite({ path, offset }: Extract<Event, { kind: 'write' }>): boolean {
  return path.endsWith('.wal') && offset > 0;
}

function withoutSync(event: Event, path: string): Event {
  return event.kind === 'sync' && event.path === path ? { ...event, from: 0 } : event;
}
