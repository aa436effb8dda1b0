import { Reader } from '@flotilla/base';
import { type Command, Flag, readResult, Status } from '@flotilla/wire';
import type { Access } from './access.ts';
import type { CountDeleted } from './range-delete-audit.ts';

/** Reports the range deletes of one batch, and then their results, to the audit log. */
export class AuditedDeletes {
  /** By position in the batch. */
  readonly #counters = new Map<number, CountDeleted>();

  add(access: Access, { key, value, flags, ttl }: Command, position: number): void {
    const isProbe = (flags & Flag.ttl) !== 0 && ttl === 0;
    this.#counters.set(
      position,
      access.recordRangeDelete({ start: Uint8Array.from(key), end: Uint8Array.from(value), isProbe }),
    );
  }

  applied(results: Uint8Array): void {
    const from = new Reader(results);
    for (let position = 0; from.remaining > 0; position++) {
      const result = readResult(from);
      this.#counters.get(position)?.(result.status === Status.rangeDeleted ? result.count : 0);
    }
  }

  refused(): void {
    for (const count of this.#counters.values()) count(0);
  }

  lost(): void {
    for (const count of this.#counters.values()) count(undefined);
  }
}
