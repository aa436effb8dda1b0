import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { recordingOf } from '../releases.ts';

/** Public items, such as exports or commands, with the names of their members. Names contain no spaces. */
export type Surface = Map<string, readonly string[]>;

/** Prefix of items that list what a caller must provide. These lists may shrink; all others may only grow. */
export const REQUIRED = 'required ';

/** Describes each difference that would break a program written against `released`. */
export function breakingChanges(released: Surface, current: Surface): string[] {
  return [...released].flatMap(([item, before]) => {
    const after = current.get(item);
    if (item.startsWith(REQUIRED)) {
      const added = (after ?? []).filter((name) => !before.includes(name));
      return added.map((name) => `${item.slice(REQUIRED.length)}: ${name} must be optional`);
    }
    if (after === undefined) return [`${item} is missing`];
    return before.filter((name) => !after.includes(name)).map((name) => `${item}: ${name} is missing`);
  });
}

/** Writes one sorted line per item: `item: member member`. */
export function writeSurface(release: string, part: string, surface: Surface): void {
  const lines = [...surface].map(([item, names]) => [`${item}:`, ...[...new Set(names)].sort()].join(' '));
  writeFileSync(fileOf(release, part), `${lines.sort().join('\n')}\n`);
}

export function readSurface(release: string, part: string): Surface {
  const lines = readFileSync(fileOf(release, part), 'utf8').trimEnd().split('\n');
  return new Map(
    lines.map((line) => {
      const colon = line.indexOf(':');
      return [line.slice(0, colon), line.slice(colon + 1).match(/\S+/g) ?? []];
    }),
  );
}

function fileOf(release: string, part: string): string {
  return join(recordingOf(release), `${part}.txt`);
}

/** The paths of the fields of a JSON value. */
export function fieldsOf(value: unknown): string[] {
  if (Array.isArray(value)) return value.flatMap(fieldsOf);
  if (typeof value !== 'object' || value === null) return [];
  return Object.entries(value).flatMap(([name, inner]) => [
    name,
    ...fieldsOf(inner).map((field) => `${name}.${field}`),
  ]);
}
