import { UsageError } from '@flotilla/base';
import { AbortedError } from '../core/errors.ts';
import type { Progress, ProgressOptions } from '../recovery/api.ts';

/** Returns a function that reports progress, and throws once the call is aborted. */
export function reporterOf({ onProgress, signal }: ProgressOptions): (progress: Progress) => void {
  if (onProgress !== undefined && typeof onProgress !== 'function')
    throw new UsageError('onProgress must be a function');
  const checkSignal = (): void => {
    if (signal?.aborted === true) throw new AbortedError('not-applied', signal.reason);
  };
  checkSignal();
  return (progress) => {
    onProgress?.(progress);
    checkSignal();
  };
}
