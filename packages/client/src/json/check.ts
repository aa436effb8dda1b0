import { InvalidValueError, type ValueIssue } from '../errors.ts';
import { parseExactly } from './numbers.ts';
import { covers, differences, type Path, partAt } from './tree.ts';
import { type JsonWriter, Refusal, type Variant } from './writer.ts';

/** Yields texts, and receives for each the schema's output or an `InvalidValueError`. */
export type Reading<T> = Generator<string, T, unknown>;

export const UNTYPED = 'write the stored form through a view without a schema';
/** Each costs one validation of the whole value. */
const PROBES_MAX = 100;

/**
 * Checks a merge by reading it, and returns the text to store. What the merge has kept must not change what `given` says;
 * where it does, `given` wins. `merge` repeats the merge with less of the stored value.
 */
export function* checked(
  first: JsonWriter,
  given: unknown,
  merge: (variant: Variant) => JsonWriter,
): Reading<string | InvalidValueError> {
  let [writer, returned] = [first, yield first.text];
  let dropped = new Set<string>();
  const without = (places: Iterable<string>) => merge({ dropped: dropped.union(new Set(places)) });

  // The caller may have left the fallback of `catch` alone, or assigned it. Either guess can grant what is to be denied.
  for (const [probed, { path, seen }] of first.forms.entries().take(PROBES_MAX)) {
    const probe = yield merge({ probed }).text;
    if (!(probe instanceof InvalidValueError) && covers(partAt(probe, path), seen))
      throw new Refusal(
        path,
        `the schema reads a fallback instead of the stored value: to store the fallback, pass structuredClone() of the object; to keep the stored value, ${UNTYPED}`,
      );
  }

  // A schema that upgrades old records would apply its upgrade to the changed fields too.
  const wrong = writer.forms.size > 0 ? differences(returned, given) : new Set();
  if (wrong.size > 0) {
    const upgraded = without(writer.forms.keys());
    const read = yield upgraded.text;
    const left = differences(read, given);
    const isBetter =
      returned instanceof InvalidValueError || (left.size < wrong.size && left.isSubsetOf(wrong));
    if (isBetter && !(read instanceof InvalidValueError)) {
      dropped = dropped.union(writer.forms);
      [writer, returned] = [upgraded, read];
    }
  }

  // A field that the output lacks is not unknown if the schema reads it under another name.
  const { hidden } = writer;
  if (hidden.size > 0 && differences(returned, given).size > 0) {
    const bare = without(hidden);
    if (yield* readsDifferently(bare, writer)) {
      const plain = yield bare.text;
      if (plain instanceof InvalidValueError) return plain;
      writer = bare;
      for (const place of [...hidden]) {
        hidden.delete(place);
        const fuller = without(hidden);
        if (yield* readsDifferently(bare, fuller)) hidden.add(place);
        else writer = fuller;
      }
      returned = yield writer.text;
      // A new object is the schema's whole input. A copy is its output, which does not say which inputs to remove.
      if (first.hidesInCopy && differences(returned, given).size > 0)
        throw new Refusal(
          [],
          'the schema would ignore this change, or lose a stored field that it reads: pass a new object with all fields of its input',
        );
    }
  }

  if (returned instanceof InvalidValueError) return returned;
  const issue = writer.check(returned) ?? (yield* ambiguityOf(writer, returned));
  if (issue) throw new Refusal(issue.path, issue.message);
  return writer.text;
}

/** `base` is read before and after `other`, to disregard the defaults that are random or depend on the time. */
function* readsDifferently(base: JsonWriter, other: JsonWriter): Reading<boolean> {
  const before = yield base.text;
  const read = yield other.text;
  if (before instanceof InvalidValueError || read instanceof InvalidValueError) return true;
  const changed = differences(before, read);
  return changed.size > 0 && !changed.isSubsetOf(differences(before, yield base.text));
}

/**
 * Finds a change that can be meant as the schema's input or as its output. A schema may convert a change to another type,
 * or normalize it, as `trim` does. It must not also change its own output.
 */
function* ambiguityOf(writer: JsonWriter, returned: unknown): Reading<ValueIssue | undefined> {
  const altered = writer.changes.filter(({ path, value }) => {
    const part = partAt(returned, path);
    return typeof part === typeof value && part !== value;
  });
  if (altered.length === 0) return undefined;
  const root = [parseExactly(writer.text)];
  for (const { path } of altered) {
    const steps: Path = [0, ...path];
    Reflect.set(
      partAt(root, steps.slice(0, -1)) as object,
      steps.at(-1) as PropertyKey,
      partAt(returned, path),
    );
  }
  const again = yield JSON.stringify(root[0]);
  const unstable = altered.find(
    ({ path }) => again instanceof InvalidValueError || partAt(again, path) !== partAt(returned, path),
  );
  const message = `the schema transforms it, so a read would return another value: ${UNTYPED}`;
  return unstable && { path: unstable.path, message };
}
