import { checkResultSize, type Reply } from '../resp/reply.ts';
import type { Claim } from './value-budget.ts';

/** The expiry time of a key without a TTL. */
export const NEVER: number = Number.POSITIVE_INFINITY;

/**
 * Bits that say what an operation does with its keys. One that reads and writes must include `value`. `presence` only asks whether
 * a key exists, and `deletion` also deletes it.
 */
export const Access = { value: 1, expiry: 2, write: 4, presence: 8, deletion: 16 } as const;

export function isWrite(access: number): boolean {
  return (access & (Access.write | Access.deletion)) !== 0;
}

/** A command, or the commands of one EXEC. */
export interface Operation {
  readonly keys: readonly string[];
  readonly access: number;
  /** It may wait for a worker, and use further keys. */
  readonly isScript?: boolean;
  /** Runs again after a conflict, so it may change only `data`. */
  readonly apply: (data: WorkingSet) => Reply | Promise<Reply>;
}

export interface KeyOperation extends Operation {
  readonly apply: (data: WorkingSet) => Reply;
}

export function needsCommit({ keys, isScript }: Operation): boolean {
  return keys.length > 0 || isScript === true;
}

/** Thrown by `fetch` outside a transaction. */
export class NeedsTransaction extends Error {}

export interface Entry {
  value: string | undefined;
  /** Undefined if it has been neither read nor set. */
  expiresAt: number | undefined;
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
  /** How long the scripts have run so far, and the size of their replies. */
  readonly scripts = { ms: 0, replyBytes: 0 };
  readonly #claim: Claim | undefined;
  #bytes = 0;

  constructor(claim?: Claim) {
    this.#claim = claim;
  }

  get bytes(): number {
    return this.#bytes;
  }

  load(key: string, value: string | undefined, version: number): Entry {
    const keepsExpiry = value !== undefined;
    const entry = {
      value,
      version,
      expiresAt: keepsExpiry ? undefined : NEVER,
      isChanged: false,
      keepsExpiry,
    };
    this.entries.set(key, entry);
    this.#bytes += value?.length ?? 0;
    return entry;
  }

  get(key: string): string | undefined {
    return this.entries.get(key)?.value;
  }

  has(key: string): boolean {
    return this.get(key) !== undefined;
  }

  /** Needs `Access.expiry`. */
  expiresAt(key: string): number {
    return this.entries.get(key)?.expiresAt ?? NEVER;
  }

  hasVersion(key: string, version: number): boolean {
    const entry = this.entries.get(key);
    return entry?.version === version && !entry.isChanged;
  }

  /** Without `expiresAt`, the key keeps its expiry. A time that has passed deletes the key. */
  set(key: string, value: string, expiresAt?: number): void {
    if (expiresAt !== undefined && expiresAt <= this.now) this.delete(key);
    else this.#change(key, value, expiresAt);
  }

  delete(key: string): void {
    this.#change(key, undefined, NEVER);
  }

  checkSize(): void {
    checkResultSize(this.#bytes);
    this.#claim?.resize(this.#bytes + this.scripts.replyBytes);
  }

  #change(key: string, value: string | undefined, expiresAt: number | undefined): void {
    const entry = this.entries.get(key) ?? this.load(key, undefined, 0);
    this.#bytes += (value?.length ?? 0) - (entry.value?.length ?? 0);
    entry.value = value;
    entry.isChanged = true;
    if (expiresAt === undefined) return;
    entry.expiresAt = expiresAt;
    entry.keepsExpiry = false;
  }
}
