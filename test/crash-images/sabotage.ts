import type { Event } from './trace.ts';

const CATALOG = 'data/state/tables/data.mdb';

/** Disks that violate their durability guarantees. The checks must detect each of them. */
export const sabotages: Readonly<Record<string, (event: Event, at: number) => Event>> = {
  'log-without-syncs': (event) =>
    event.kind === 'write' && isLogWrite(event) ? { ...event, isDurable: false } : event,
  'segment-names-without-syncs': (event) => withoutSync(event, 'data/wal'),
  'catalog-without-syncs': (event) => withoutSync(event, CATALOG),
  'tables-without-syncs': (event) => (isOfTable(event) ? withoutSync(event, event.path) : event),
  'table-names-without-syncs': (event) => withoutSync(event, 'data/state/tables'),
  'folders-without-syncs': (event) => withoutSync(event, 'data'),
  /** The data pages of a catalog commit are synced, but its meta page is not. */
  'late-commits': (event) =>
    event.kind === 'write' && !isLogWrite(event) ? { ...event, isDurable: false } : event,
  'lost-writes': (event, at) =>
    event.kind === 'write' && event.path === CATALOG && at % 10 === 0
      ? { ...event, data: event.data.subarray(0, 0) }
      : event,
  'lost-table-writes': (event, at) =>
    event.kind === 'write' && isOfTable(event) && at % 10 === 0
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

function isOfTable(event: Event): event is Exclude<Event, { kind: 'note' }> {
  return event.kind !== 'note' && event.path.endsWith('.table');
}

function withoutSync(event: Event, path: string): Event {
  return event.kind === 'sync' && event.path === path ? { ...event, from: 0 } : event;
}
