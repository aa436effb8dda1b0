import type { InvalidValueError } from '../errors.ts';
import type { StandardSchema } from '../json/schema.ts';
import type { CallOptions } from '../promise-operations.ts';
import type { WatchOptions } from '../watch/watch.ts';

/** The names of the fields of `T` whose type is `V`. */
export type FieldOf<T, V> = keyof { [F in keyof T as T[F] extends V ? F : never]: F } & string;

/** The fields that an index can have. A date is indexed as its JSON text. */
export type IndexFields<T> = readonly [
  FieldOf<T, string | number | boolean | Date | null | undefined>,
  ...FieldOf<T, string | number | boolean | Date | null | undefined>[],
];

/** The options of `collection`, besides the schema. */
export interface CollectionShape<T> {
  /** The field whose value selects a partition, such as a tenant. Keys and indexes apply within one partition. */
  readonly partition?: FieldOf<T, string | number>;
  /** The field, or the fields, that identify a record within its partition. */
  readonly key:
    | FieldOf<T, string | number>
    | readonly [FieldOf<T, string | number>, ...FieldOf<T, string | number>[]];
  /** By name, the fields of each index in their order of sorting. */
  readonly indexes?: Readonly<
    Record<string, IndexFields<T> | { readonly fields: IndexFields<T>; readonly unique?: boolean }>
  >;
}

/** The options of `collection`. */
export type CollectionOptions<T, Input, Shape> = Shape & {
  /** Validates each record that is written or read, and determines the types. */
  readonly schema: StandardSchema<Input, T>;
};

/** The field that selects a partition, with its value. It is empty if the collection has no partitions. */
export type PartitionOf<T, Shape> = Shape extends { readonly partition: infer F extends keyof T }
  ? Readonly<Pick<T, F>>
  : Record<never, never>;

/** The names of the indexes. The index `primary` has the fields of the key. */
export type IndexName<Shape> =
  'primary' | (Shape extends { readonly indexes: infer I } ? keyof I & string : never);

/** The fields of an index, in order. */
export type FieldsOfIndex<Shape, Name> = Name extends 'primary'
  ? Shape extends { readonly key: infer K }
    ? K extends string
      ? readonly [K]
      : K
    : never
  : Shape extends { readonly indexes: Readonly<Record<Name & string, infer I>> }
    ? I extends { readonly fields: infer F }
      ? F
      : I
    : never;

/** The fields that identify a record, with their values. */
export type KeyOf<T, Shape> = PartitionOf<T, Shape> &
  Readonly<
    Pick<T, FieldsOfIndex<Shape, 'primary'>[number & keyof FieldsOfIndex<Shape, 'primary'>] & keyof T>
  >;

/** A range of values. It needs at least one bound, and contains no nulls. */
export interface ValueRange<V> {
  /** Greater than. */
  readonly gt?: V;
  /** Greater than or equal to. */
  readonly gte?: V;
  /** Less than. */
  readonly lt?: V;
  /** Less than or equal to. */
  readonly lte?: V;
}

/** Values for the first fields of an index, and optionally a range for the next. `null` also selects absent fields. */
export type Conditions<T, Fields> = Fields extends readonly [
  infer F extends keyof T,
  ...infer Rest extends PropertyKey[],
]
  ?
      | ({ readonly [N in F]?: ValueRange<NonNullable<T[F]>> } & { readonly [N in Rest[number]]?: never })
      | ({ readonly [N in F]-?: undefined extends T[F] ? NonNullable<T[F]> | null : T[F] } & Conditions<
          T,
          Rest
        >)
  : unknown;

/** What a query selects: the partition, and the conditions on an index. */
export type Where<T, Shape, Name> = PartitionOf<T, Shape> & Conditions<T, FieldsOfIndex<Shape, Name>>;

/** The options of `list`. */
export interface ListOptions extends CallOptions {
  /** The most records of the page, from 1 to 1,000. Default: 100. */
  readonly limit?: number;
  /** Continues after the page that returned this cursor. Undefined starts at the beginning. */
  readonly cursor?: string | undefined;
  /** Lists in descending order. */
  readonly reverse?: boolean;
  /** Receives the error of each invalid record, which is skipped but counts towards `limit`. By default the call throws. */
  readonly onInvalid?: (error: InvalidValueError) => void;
}

/** The options of a scan of a collection. `timeout` applies to each request. */
export type CollectionScanOptions = Pick<ListOptions, 'onInvalid' | 'timeout' | 'signal'>;

/** The result of `list`. */
export interface Page<T> {
  /** The records, in the order of the index, and then of their keys. */
  readonly items: T[];
  /** Continues the query. It is undefined on the last page, and safe in a URL. It reveals the indexed fields of the last record. */
  readonly cursor: string | undefined;
}

/** What a build, a drop or a migration has done in this call. */
export interface CollectionProgress {
  /** The partitions that it has finished. */
  readonly partitions: number;
  /** The records that it has read. */
  readonly records: number;
}

/** The options of `buildIndexes`, `dropIndex` and `migrate`. `timeout` applies to each step. */
export interface CollectionWorkOptions extends CallOptions {
  /** Runs after each step. */
  readonly onProgress?: (progress: CollectionProgress) => void;
}

/** The options of a watch of a collection. */
export type CollectionWatchOptions = Pick<WatchOptions, 'cursor' | 'previous' | 'signal'>;
