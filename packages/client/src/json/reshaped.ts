import { scalarTextOf } from './origin.ts';
import { covers, isPlain } from './tree.ts';

/**
 * A stored part that the schema renames, omits or converts to another kind has no counterpart in the read, so nothing can be
 * kept from it. A write may replace it only if that erases nothing that the read has omitted.
 */

function leavesOf(tree: unknown): unknown[] {
  return isPlain(tree) || Array.isArray(tree) ? Object.values(tree).flatMap(leavesOf) : [tree];
}

function textOf(leaf: unknown): string {
  const isSpelled = JSON.isRawJSON(leaf) && covers(Number(leaf.rawJSON), leaf);
  return (scalarTextOf(isSpelled ? Number(leaf.rawJSON) : leaf) ?? '').trim().toLowerCase();
}

/** Returns the values of each field of the objects among `parts`. */
function fieldsOf(parts: readonly unknown[]): Map<string, unknown[]> {
  const fields = new Map<string, unknown[]>();
  for (const [name, part] of parts.filter(isPlain).flatMap(Object.entries))
    fields.getOrInsert(name, []).push(part);
  return fields;
}

/** Compares the stored and the given parts of one place. All elements of an array have one place. */
function erases(stored: unknown[], given: unknown[], isKnown: (leaf: unknown) => boolean): boolean {
  if (given.every((part) => part === undefined)) return false;
  if (stored.some(Array.isArray)) return erases(stored.flat(), given.flat(), isKnown);
  if (stored.some((part) => !isPlain(part) && !isKnown(part))) return true;
  if (!given.some(isPlain)) return false;
  const fields = fieldsOf(given);
  return fieldsOf(stored)
    .entries()
    .some(([name, parts]) => !fields.has(name) || erases(parts, fields.get(name) as unknown[], isKnown));
}

/**
 * Whether `given` lacks a field name of `stored`, or replaces a value that `seen` has nowhere. `seen` is the whole read.
 * It and `given` are results of `copyOf`.
 */
export function erasesUnread(stored: unknown, given: unknown, seen: unknown): boolean {
  if (stored === undefined || covers(given, stored)) return false;
  const leaves = leavesOf(['', seen, given]);
  // The contents of an instance, such as a `Map`, are not known.
  if (leaves.some((leaf) => typeof leaf === 'symbol')) return erases([stored], [given], () => true);
  const texts = new Set(leaves.map(textOf));
  const isKnown = (leaf: unknown): boolean => {
    const date = JSON.isRawJSON(leaf) ? null : new Date(leaf as string).toJSON();
    return texts.has(textOf(leaf)) || (date !== null && texts.has(textOf(date)));
  };
  return erases([stored], [given], isKnown);
}
