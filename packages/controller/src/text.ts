/** Formatting for causes and response messages. The output is stored in replicated state; see `Decision`. */

export function plural(count: number, one: string): string {
  return `${count} ${one}${count === 1 ? '' : 's'}`;
}

/** `a, b, c`, or the first `shown` and how many more there are. */
export function formatList(items: readonly (string | number)[], shown = 16): string {
  if (items.length === 0) return 'none';
  if (items.length <= shown) return items.join(', ');
  return `${items.slice(0, shown).join(', ')} and ${items.length - shown} more`;
}

/** Ascending numbers as `0-31, 40, 50-63`. */
export function formatRanges(numbers: readonly number[]): string {
  const parts: string[] = [];
  for (let at = 0; at < numbers.length;) {
    const first = numbers[at] as number;
    let last = first;
    at++;
    while (at < numbers.length && numbers[at] === last + 1) {
      last++;
      at++;
    }
    parts.push(first === last ? `${first}` : `${first}-${last}`);
  }
  return formatList(parts);
}

export function formatGroups(gids: readonly number[]): string {
  return `${gids.length === 1 ? 'group' : 'groups'} ${formatList(gids)}`;
}

/** `move 17 of shards 0-3`, shards ascending. */
export function formatMove(moveId: number, shards: readonly number[]): string {
  return `move ${moveId} of ${shards.length === 1 ? 'shard' : 'shards'} ${formatRanges(shards)}`;
}

/** `90 s`, `2 min 30 s` or `10 min`, rounded down to whole seconds. */
export function formatMs(ms: number): string {
  const seconds = Math.floor(ms / 1_000);
  if (seconds < 120) return `${seconds} s`;
  const minutes = `${Math.floor(seconds / 60)} min`;
  return seconds % 60 === 0 ? minutes : `${minutes} ${seconds % 60} s`;
}
