import { formatDuration, plural } from '@flotilla/base';

/** With the limit on a name, the list fits the 1,024 bytes of a refusal. */
const HOLDERS_SHOWN = 3;
const NAME_LENGTH_MAX = 120;

export interface HeldPin {
  /** A snapshot has the same ID in each group. */
  readonly id: string;
  /** The user and the address of the client that opened it. */
  readonly holder: string;
  readonly openedAtMs: number;
}

/** Lists the clients that hold most of these pins, which are in the order of their opening. */
export function describeHolders(pins: readonly HeldPin[], nowMs: number): string {
  const holders = [...Map.groupBy(pins, ({ holder }) => holder)]
    .map(([holder, held]) => ({
      holder,
      count: new Set(held.map(({ id }) => id)).size,
      ageMs: nowMs - (held[0] as HeldPin).openedAtMs,
    }))
    .sort((left, right) => right.count - left.count);
  const parts = holders
    .slice(0, HOLDERS_SHOWN)
    .map(
      ({ holder, count, ageMs }) =>
        `${holder.slice(0, NAME_LENGTH_MAX)} holds ${count}, for ${count > 1 ? 'up to ' : ''}${formatDuration(ageMs)}`,
    );
  if (holders.length > HOLDERS_SHOWN)
    parts.push(`and ${plural(holders.length - HOLDERS_SHOWN, 'other client')}`);
  return parts.join('; ');
}
