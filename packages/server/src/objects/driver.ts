import type { ObjectPage, ObjectResult } from '@flotilla/ports';

export const PAGE_OBJECTS = 1_000;

/**
 * The `ObjectStore` port with promises. `signal` fires when nobody awaits the result any more. Any error other than an
 * `ObjectError` counts as `unavailable`.
 */
export interface ObjectDriver {
  put(name: string, bytes: Uint8Array, signal: AbortSignal): Promise<void>;
  /** Returns fewer bytes if the object ends within or before the range. */
  read(name: string, offset: number, length: number, signal: AbortSignal): Promise<Uint8Array>;
  delete(name: string, signal: AbortSignal): Promise<void>;
  list(prefix: string, after: string, signal: AbortSignal, token?: string): Promise<ObjectPage>;
}

type FailureKind = Extract<ObjectResult<never>, { ok: false }>['kind'];

export class ObjectError extends Error {
  readonly kind: FailureKind;

  constructor(kind: FailureKind, message: string) {
    super(message);
    this.kind = kind;
  }
}
