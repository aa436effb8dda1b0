import type { Db, Tx } from '@flotilla/client';
import { checkResultSize, type Reply } from '../resp/reply.ts';
import type { Claim } from './value-budget.ts';

/** The expiry time of a key without a TTL. */
export const NEVER: number = Number.POSITIVE_INFINITY;

/** Bits that say what an operation does with its keys. One that reads and writes must include `value`. */
export const Access = { value: 1, expiry: 2, write: 4 } as const;

/** Runs a command that is too large for a transaction, and therefore not atomically. It never rejects. */
export type InSteps = (db: Db, keys: readonly string[]) => Promise<Reply>;

export type Absence = NonNullable<Awaited<ReturnType<Db['markAbsent']>>>;

/** A command, or the commands of one EXEC. */
export interface Operation {
  readonly keys: readonly string[];
  readonly access: number;
  /** Whether it is a script, which may wait for a worker and use further keys. */
  readonly isScript?: boolean;
  /** A script that seems to list keys. This affects only its scheduling. */
  readonly listsKeys?: boolean;
  /** The watched keys that were absent. If one of them was written since, `ABORTED_EXEC` runs instead. */
  readonly absences?: readonly Absence[];
  /** Runs again after a conflict, so it may change only `data`. */
  readonly apply: (data: WorkingSet) => Reply | Promise<Reply>;
  readonly inSteps?: InSteps | undefined;
}

export interface KeyOperation extends Operation {
  readonly apply: (data: WorkingSet) => Reply;
}

/** Takes the place of an EXEC whose watched key has changed. */
export const ABORTED_EXEC: KeyOperation = { keys: [], access: 0, apply: () => ({ type: 'null-array' }) };

export function needsCommit({ keys, isScript }: Operation): boolean {
  return keys.length > 0 || isScript === true;
}

/** Thrown outside a transaction by `fetch`, by `list` and for a write with an exact expiry. */
export class NeedsTransaction extends Error {}

export interface Entry {
  /** Empty in place of a cold value. */
  value: string | undefined;
  /** The size of a cold value that has not been fetched; otherwise 0. */
  coldBytes: number;
  /** Undefined if it has been neither read nor set. */
  expiresAt: number | undefined;
  /** The expiry as a command gave it or the cluster stores it. `expiresAt` includes the delay of a read. */
  exactAt: number | undefined;
  /** The version that was read; 0 if the key was absent or not read. */
  readonly version: number;
  isChanged: boolean;
  keepsExpiry: boolean;
}

/** An in-memory copy of the keys that some operations use. */
export class WorkingSet {
  readonly entries: Map<string, Entry> = new Map();
  /** The time at which the operations run. */
  now: number = Date.now();
  /** Adds keys that no operation has declared, with their expiries. */
  fetch: (keys: readonly string[]) => Promise<void> = () => Promise.reject(new NeedsTransaction());
  /** Reads the keys of a range as they were before the operations. */
  list: Tx['keys'] = () => {
    throw new NeedsTransaction();
  };
  /** How long the scripts have run so far, and the size of their replies. */
  readonly scripts = { ms: 0, replyBytes: 0 };
  /**
   * The keys whose cold values the running operation has asked for. It is then void: it changes nothing more, and must
   * run again with those values.
   */
  readonly wanted: Set<string> = new Set();
  readonly #claim: Claim | undefined;
  /** The cold values that count towards `bytes`, because some operation has asked for them. */
  #counted: Set<string> | undefined;
  #bytes = 0;

  constructor(claim?: Claim) {
    this.#claim = claim;
  }

  get bytes(): number {
    return this.#bytes;
  }

  load(key: string, value: string | undefined, version: number, coldBytes = 0): Entry {
    const keepsExpiry = value !== undefined;
    const entry = {
      value,
      coldBytes,
      version,
      expiresAt: keepsExpiry ? undefined : NEVER,
      exactAt: undefined,
      isChanged: false,
      keepsExpiry,
    };
    this.entries.set(key, entry);
    this.#bytes += value?.length ?? 0;
    return entry;
  }

  get(key: string): string | undefined {
    const entry = this.entries.get(key);
    if (entry !== undefined && entry.coldBytes > 0) this.#want(key, entry.coldBytes);
    return entry?.value;
  }

  /** The length of a value, or 0. Like `has`, it needs no cold value. */
  length(key: string): number {
    const entry = this.entries.get(key);
    return (entry?.coldBytes || entry?.value?.length) ?? 0;
  }

  has(key: string): boolean {
    return this.entries.get(key)?.value !== undefined;
  }

  /** Needs `Access.expiry`. */
  expiresAt(key: string): number {
    return this.entries.get(key)?.expiresAt ?? NEVER;
  }

  /** Needs `Access.expiry`. */
  exactAt(key: string): number | undefined {
    return this.entries.get(key)?.exactAt;
  }

  hasVersion(key: string, version: number): boolean {
    const entry = this.entries.get(key);
    return entry?.version === version && !entry.isChanged;
  }

  /** Sets the value of a key. Without `expiresAt`, the key keeps its expiry. A time that has passed deletes the key. */
  set(key: string, value: string, expiresAt?: number, exactAt?: number): void {
    if (expiresAt !== undefined && expiresAt <= this.now) this.delete(key);
    else this.#change(key, value, expiresAt, exactAt);
  }

  delete(key: string): void {
    this.#change(key, undefined, NEVER);
  }

  checkSize(): void {
    checkResultSize(this.#bytes);
    this.#claim?.resize(this.#bytes + this.scripts.replyBytes);
  }

  #want(key: string, bytes: number): void {
    this.wanted.add(key);
    this.#counted ??= new Set();
    if (!this.#counted.has(key)) this.#bytes += bytes;
    this.#counted.add(key);
  }

  #change(key: string, value: string | undefined, expiresAt: number | undefined, exactAt?: number): void {
    if (this.wanted.size > 0) return;
    const entry = this.entries.get(key) ?? this.load(key, undefined, 0);
    this.#bytes += (value?.length ?? 0) - (entry.value?.length ?? 0);
    entry.value = value;
    entry.coldBytes = 0;
    entry.isChanged = true;
    if (expiresAt === undefined) return;
    entry.expiresAt = expiresAt;
    entry.exactAt = exactAt;
    entry.keepsExpiry = false;
  }
}
