import type { Db, Snapshot, Tx } from '@flotilla/client';
import { z } from 'zod';

/** Two versions of an application that share a collection. */

export const DEFAULT_PRIORITY = 3;

const Older = z.object({
  tenant: z.string(),
  id: z.int(),
  code: z.string().nullable(),
  slug: z.string().nullable(),
  status: z.string(),
  rank: z.int(),
  /** Counts updates, so that a lost one shows. */
  updates: z.int(),
  /** The number of the step that inserted or replaced the record. */
  origin: z.int(),
  /** Each migration appends its letter. */
  marks: z.string(),
});
const Newer = Older.extend({ priority: z.int().default(DEFAULT_PRIORITY) });

/** A record of the table. Migrations are checked separately, so it has no marks. */
export type Row = Readonly<Omit<z.output<typeof Newer>, 'marks'>>;

export const INDEXES = {
  byCode: { fields: ['code'], unique: true },
  byStatus: { fields: ['status', 'rank'], unique: false },
  bySlug: { fields: ['slug'], unique: true },
  byPriority: { fields: ['priority', 'rank'], unique: false },
  byMarks: { fields: ['marks'], unique: false },
} as const;

/** The index that is never dropped. */
export const PERMANENT = 'byCode';

/** The calls that a collection has both inside and outside a transaction. The test chooses indexes and fields at random. */
export interface Calls {
  get(key: object): Promise<object | undefined>;
  insert(record: object, ...options: object[]): Promise<object>;
  put(record: object, ...options: object[]): Promise<object>;
  update(key: object, change: object, ...options: object[]): Promise<object | undefined>;
  delete(key: object, ...options: object[]): Promise<boolean>;
  count(index: string, where: object): Promise<number>;
  list(index: string, where: object, options: object): Promise<{ items: Row[]; cursor: string | undefined }>;
}

interface Records extends Calls {
  in(tx: Tx): Calls;
  at(snapshot: Snapshot): Calls;
  buildIndexes(options?: object): Promise<unknown>;
  dropIndex(name: string, options: object): Promise<unknown>;
  migrate(name: string, change: (record: { marks: string }) => object, options?: object): Promise<unknown>;
}

export interface Subject {
  readonly name: string;
  readonly isPartitioned: boolean;
}

/** One process. */
export interface Application extends Subject {
  readonly db: Db;
  readonly isNewer: boolean;
  readonly records: Records;
}

export function applicationOf(db: Db, subject: Subject, isNewer: boolean): Application {
  const { byCode, byStatus } = INDEXES;
  const records = db.collection(subject.name, {
    schema: (isNewer ? Newer : Older) as typeof Newer,
    ...(subject.isPartitioned && { partition: 'tenant' as const }),
    key: 'id',
    indexes: isNewer ? INDEXES : { byCode, byStatus },
  });
  return { ...subject, db, isNewer, records: records as unknown as Records };
}
