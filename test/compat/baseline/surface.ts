import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/**
 * Public items, such as exports or commands, with their members. The last word of an item is its name.
 * A member is a path such as `a.b`, which may end with a trait such as `=string`. It contains no spaces.
 */
export type Surface = Map<string, readonly string[]>;

/** Prefix of items that list what a caller must provide. These lists may shrink; all others may only grow. */
export const REQUIRED = 'required ';

const BASELINE = join(import.meta.dirname, 'names.txt');

export function nameOfItem(item: string): string {
  return item.slice(item.lastIndexOf(' ') + 1);
}

/** The names in the path of a member. A trait of the item itself has none. */
export function pathOf(member: string): string[] {
  return member.replace(/=.*/, '').match(/[^.]+/g) ?? [];
}

/** Writes one sorted line per item: `item: member member`. */
export function writeBaseline(surface: Surface): void {
  const lines = [...surface].map(([item, names]) => [`${item}:`, ...[...new Set(names)].sort()].join(' '));
  writeFileSync(BASELINE, `${lines.sort().join('\n')}\n`);
}

export function readBaseline(): Surface {
  const lines = readFileSync(BASELINE, 'utf8').trimEnd().split('\n');
  return new Map(
    lines.map((line) => {
      const colon = line.indexOf(':');
      return [line.slice(0, colon), line.slice(colon + 1).match(/\S+/g) ?? []];
    }),
  );
}
