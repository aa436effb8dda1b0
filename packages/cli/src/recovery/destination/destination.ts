import type { Destination, NameRange, StoredFile } from '@flotilla/client/internal/timelines';
import type { Output } from '../../framework/output.ts';

export type { Destination, NameRange, StoredFile };

/** The options of a destination in S3. */
export interface StoreOptions {
  /** Receives the progress of long retries. */
  readonly output?: Output;
  /** Ends downloads and retries. */
  readonly signal?: AbortSignal | undefined;
  /** How long a request may fail or be silent. Default: one minute. */
  readonly patienceMs?: number | undefined;
  /** The value of `--s3-addressing`. */
  readonly addressing?: string | undefined;
}

export function isInRange(name: string, range: NameRange | undefined): boolean {
  return range === undefined || (range.from <= name && name < range.to);
}
