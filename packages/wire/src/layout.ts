import { DecodeError, type GroupName, must, Reader, utf8Decode, utf8Encode, Writer } from '@flotilla/base';

/**
 * Declares binary control messages. One declaration gives a message its writer, its reader and its type. Fields are
 * encoded in the order of their declaration, without names, so that order is part of the format. A layout that defines a
 * log entry, a file or an object may change only behind a row in `features`.
 *
 * Commands, results, Raft frames and stored records have hand-written codecs, which are faster.
 */

export interface Layout<T, Decoded = T> {
  /** The size of the shortest encoding. A list checks its length against it before it allocates. */
  readonly bytesMin: number;
  readonly write: (out: Writer, value: T) => void;
  /** Throws `DecodeError` if the input is malformed. */
  readonly read: (from: Reader) => Decoded;
}

type AnyLayout = Layout<never, unknown>;

/** The type that a layout declares. */
export type ValueOf<L extends AnyLayout> = Parameters<L['write']>[1];

/** A layout that fills a whole buffer. */
export interface Message<T, Decoded = T> extends Layout<T, Decoded> {
  readonly encode: (value: T) => Uint8Array;
  readonly decode: (bytes: Uint8Array) => Decoded;
}

/** A message that rejects trailing bytes, also in `read`. No other field can follow it. */
export function message<T, Decoded>(layout: Layout<T, Decoded>): Message<T, Decoded> {
  const read = (from: Reader): Decoded => {
    const value = layout.read(from);
    from.expectEnd();
    return value;
  };
  return extensibleMessage({ ...layout, read });
}

/** A message that ignores trailing bytes, so that a later version can append fields. */
export function extensibleMessage<T, Decoded>(layout: Layout<T, Decoded>): Message<T, Decoded> {
  const encode = (value: T): Uint8Array => {
    const out = new Writer(64);
    layout.write(out, value);
    return out.take();
  };
  return { ...layout, encode, decode: (bytes) => layout.read(new Reader(bytes)) };
}

// Scalars. Decoded bytes are views of the input unless they are `copied`, and every limit counts bytes.

function numeric(name: 'u8' | 'u16' | 'u32' | 'u53' | 'f64', bytesMin: number): Layout<number> {
  return { bytesMin, write: (out, value) => out[name](value), read: (from) => from[name]() };
}

export const u8: Layout<number> = numeric('u8', 1);
export const u16: Layout<number> = numeric('u16', 2);
export const u32: Layout<number> = numeric('u32', 4);
export const u53: Layout<number> = numeric('u53', 8);
export const f64: Layout<number> = numeric('f64', 8);
export const bool: Layout<boolean> = {
  bytesMin: 1,
  write: (out, value) => out.bool(value),
  read: (from) => from.bool(),
};

export function bytes16(max: number): Layout<Uint8Array> {
  return { bytesMin: 2, write: (out, value) => out.bytes16(value), read: (from) => from.bytes16(max) };
}

export function bytes32(max: number): Layout<Uint8Array> {
  return { bytesMin: 4, write: (out, value) => out.bytes32(value), read: (from) => from.bytes32(max) };
}

export function fixedBytes(length: number): Layout<Uint8Array> {
  return { bytesMin: length, write: (out, value) => out.raw(value), read: (from) => from.raw(length) };
}

export const remainingBytes: Layout<Uint8Array> = {
  ...fixedBytes(0),
  read: (from) => from.raw(from.remaining),
};

export function copied(bytes: Layout<Uint8Array>): Layout<Uint8Array> {
  return { ...bytes, read: (from) => bytes.read(from).slice() };
}

/** A fixed number of bytes, as a hexadecimal string. */
export function hex(length: number): Layout<string> {
  return converted(
    fixedBytes(length),
    (bytes) => bytes.toHex(),
    (text) => Uint8Array.fromHex(text),
  );
}

export function text16(max: number): Layout<string> {
  return converted(bytes16(max), utf8Decode, utf8Encode);
}

export function text32(max: number): Layout<string> {
  return { bytesMin: 4, write: (out, value) => out.text(value), read: (from) => from.text(max) };
}

/** One of the numbers in `codes`, as a u8. `unknown` returns the error message for any other. */
export function code<T extends number>(
  codes: Readonly<Record<string, T>>,
  unknown: (code: number) => string,
): Layout<T> {
  const known: readonly number[] = Object.values(codes);
  const { read } = checked(u8, (code) => !known.includes(code) && unknown(code));
  return { ...u8, read: (from) => read(from) as T };
}

/** One of `names`, as its index in a u8. Any other index is read as `fallback`, or rejected if there is none. */
export function enumeration<const T extends string>(names: readonly T[], fallback?: NoInfer<T>): Layout<T> {
  const nameAt = (index: number): T => {
    const name = names[index] ?? fallback;
    if (name === undefined) throw new DecodeError(`${index} stands for none of ${names.join(', ')}`);
    return name;
  };
  return converted(u8, nameAt, (name) => names.indexOf(name));
}

// Adapters

/** Presents the values of a layout as another type. */
export function converted<Encoded, T>(
  layout: Layout<Encoded>,
  afterRead: (encoded: Encoded) => T,
  beforeWrite: (value: T) => NoInfer<Encoded>,
): Layout<T> {
  return {
    bytesMin: layout.bytesMin,
    write: (out, value) => layout.write(out, beforeWrite(value)),
    read: (from) => afterRead(layout.read(from)),
  };
}

/** Shortens a value before it is written, so that the reader accepts it. */
export function truncated<T>(layout: Layout<T, NoInfer<T>>, shorten: (value: T) => NoInfer<T>): Layout<T> {
  return { ...layout, write: (out, value) => layout.write(out, shorten(value)) };
}

/** Rejects a decoded value for which `problemOf` returns an error message. */
export function checked<T, Decoded>(
  layout: Layout<T, Decoded>,
  problemOf: (value: Decoded) => string | false,
): Layout<T, Decoded> {
  const read = (from: Reader): Decoded => {
    const value = layout.read(from);
    const problem = problemOf(value);
    if (problem !== false) throw new DecodeError(problem);
    return value;
  };
  return { ...layout, read };
}

// Optional values

/** A flag, and the value if the flag is set. */
export function optional<T>(layout: Layout<T>): Layout<T | undefined> {
  return {
    bytesMin: 1,
    write(out, value) {
      out.bool(value !== undefined);
      if (value !== undefined) layout.write(out, value);
    },
    read: (from) => (from.bool() ? layout.read(from) : undefined),
  };
}

/** Encodes undefined as the value `none`. */
export function withSentinel<T>(layout: Layout<T>, none: NoInfer<T>): Layout<T | undefined> {
  return converted<T, T | undefined>(
    layout,
    (value) => (value === none ? undefined : value),
    (value) => value ?? none,
  );
}

/** The last field of a message, which is undefined if the input ends before it. With a `tag`, that u8 must precede it. */
export function appended<T>(layout: Layout<T>, tag?: number): Layout<T | undefined> {
  return {
    bytesMin: 0,
    write(out, value) {
      if (value === undefined) return;
      if (tag !== undefined) out.u8(tag);
      layout.write(out, value);
    },
    read(from) {
      if (from.remaining === 0 || (tag !== undefined && from.bytes[from.at] !== tag)) return undefined;
      if (tag !== undefined) from.u8();
      return layout.read(from);
    },
  };
}

/** A field that the u8 `tag` precedes. */
export function tagged<T>(tag: number, layout: Layout<T>): Layout<T> {
  return {
    bytesMin: 1 + layout.bytesMin,
    write(out, value) {
      out.u8(tag);
      layout.write(out, value);
    },
    read(from) {
      const found = from.u8();
      if (found !== tag) throw new DecodeError(`expected the tag ${tag}, got ${found}`, { found });
      return layout.read(from);
    },
  };
}

type Omittable = { readonly isOmittable: true };

/** Makes a field an optional property, which a decoded struct lacks if it is undefined. */
export function omittable<T>(layout: Layout<T | undefined>): Layout<T | undefined> & Omittable {
  return { ...layout, isOmittable: true };
}

// Composites

/** The number of items as `length`, and then the items. */
export function list<T>(
  item: Layout<T>,
  max: number,
  length: Layout<number> = u32,
): Layout<readonly T[], T[]> {
  return {
    bytesMin: length.bytesMin,
    write(out, values) {
      length.write(out, values.length);
      for (const value of values) item.write(out, value);
    },
    read(from) {
      const count = from.checkCount(length.read(from), max, item.bytesMin);
      return Array.from({ length: count }, () => item.read(from));
    },
  };
}

/** Items up to the end of the input. */
export function repeated<T>(item: Layout<T>): Layout<readonly T[]> {
  return {
    bytesMin: 0,
    write(out, values) {
      for (const value of values) item.write(out, value);
    },
    read(from) {
      const values: T[] = [];
      while (from.remaining > 0) values.push(item.read(from));
      return values;
    },
  };
}

/** Presents a list of keys and values as a map. */
export function map<K, V>(
  entries: Layout<readonly { readonly key: K; readonly value: V }[]>,
): Layout<ReadonlyMap<K, V>, Map<K, V>> {
  return {
    bytesMin: entries.bytesMin,
    write: (out, values) =>
      entries.write(
        out,
        Array.from(values, ([key, value]) => ({ key, value })),
      ),
    read: (from) => new Map(entries.read(from).map(({ key, value }) => [key, value])),
  };
}

type Fields = Readonly<Record<string, AnyLayout>>;

/** Merges an intersection into one object type, which editors and declarations show expanded. */
type Merged<T> = { [K in keyof T]: T[K] } & {};

type Struct<F extends Fields> = {
  readonly [K in keyof F as F[K] extends Omittable ? never : K]: ValueOf<F[K]>;
} & {
  readonly [K in keyof F as F[K] extends Omittable ? K : never]?: ValueOf<F[K]>;
};

/** The fields, one after another. */
export function struct<F extends Fields>(fields: F): Layout<Merged<Struct<F>>> {
  const entries = Object.entries(fields);
  return {
    bytesMin: entries.reduce((sum, [, field]) => sum + field.bytesMin, 0),
    write(out, value) {
      for (const [name, field] of entries) field.write(out, value[name as never]);
    },
    read(from) {
      const result: Record<string, unknown> = {};
      for (const [name, field] of entries) {
        const value = field.read(from);
        if (value !== undefined || !('isOmittable' in field)) result[name] = value;
      }
      return result as Merged<Struct<F>>;
    },
  };
}

/** A union. The field `name`, encoded as `tag`, comes first and selects the other fields. */
export function variants<Name extends string, Tag extends string | number, Cases extends Record<Tag, Fields>>(
  name: Name,
  tag: Layout<Tag>,
  cases: Cases,
): Layout<{ [T in Tag]: Merged<Readonly<Record<Name, T>> & Struct<Cases[T]>> }[Tag]> {
  const bodies = new Map(Object.entries<Fields>(cases).map(([key, fields]) => [key, struct(fields)]));
  const bodyOf = (key: Tag): Layout<never, object> => must(bodies.get(String(key)), 'a known variant');
  return {
    bytesMin: tag.bytesMin + Math.min(...Array.from(bodies.values(), ({ bytesMin }) => bytesMin)),
    write(out, value) {
      const key: Tag = value[name as never];
      tag.write(out, key);
      bodyOf(key).write(out, value as never);
    },
    read(from) {
      const key = tag.read(from);
      return { [name]: key, ...bodyOf(key).read(from) } as never;
    },
  };
}

export const groupName: Layout<GroupName> = struct({ gid: u32, incarnation: u53 });
