/**
 * Assertions stay enabled in production. A failure indicates a bug, and the process must stop because its
 * state can no longer be trusted.
 */
export class InvariantError extends Error {
  readonly code = 'FLOTILLA_INVARIANT';
  constructor(message: string, options?: ErrorOptions) {
    super(message, options);
    this.name = 'InvariantError';
  }
}

/** Throws {@link InvariantError} unless `condition` holds. The text is built only on failure. */
export function assert(condition: boolean, text: string | (() => string)): asserts condition {
  if (!condition) throw new InvariantError(typeof text === 'string' ? text : text());
}

/** Returns the value, or throws {@link InvariantError} if it is undefined. */
export function must<T>(value: T | undefined, text: string | (() => string)): T {
  if (value === undefined) throw new InvariantError(typeof text === 'string' ? text : text());
  return value;
}

/** Exhaustiveness check for a `switch` over a union. */
export function unreachable(value: never): never {
  throw new InvariantError(`unexpected value: ${String(value)}`);
}

/** True for 0, 1, 2 … 2^53-1: the range of indexes, terms, revisions and times. */
export function isCount(value: number): boolean {
  return Number.isSafeInteger(value) && value >= 0;
}
