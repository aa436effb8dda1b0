import type { ErrorDetails, Retry } from '@flotilla/base';
import { warnOnce } from '../warnings.ts';

/** Many packages hide the errors of their storage, so each limit and each kind of failure is also reported as a process warning. */

export interface CallError extends Error {
  readonly code?: string;
  readonly retry?: Retry;
  readonly details?: ErrorDetails;
}

/** The errors that already have a warning of their own. */
export const warnedErrors: WeakSet<object> = new WeakSet();

export function adapterError(code: string, retry: Retry, message: string, options?: ErrorOptions): CallError {
  return Object.assign(new Error(message, options), { code, retry, outcome: 'not-applied' });
}

/** The adapters are bundled without the client, so they cannot use its classes of errors. */
export function argumentError(message: string): CallError {
  return adapterError('FLOTILLA_INVALID_ARGUMENT', 'never', message);
}

export function limitError(code: string, retry: Retry, message: string): CallError {
  warnOfLimit(message);
  const error = adapterError(code, retry, message);
  warnedErrors.add(error);
  return error;
}

function warnOfLimit(message: string): void {
  warnOnce('FLOTILLA_ADAPTER_LIMIT', `a call of a Flotilla adapter failed, because ${message}`);
}

function limitOf({ code, details, message }: CallError): string | undefined {
  if (details?.reason === 'transaction-too-large')
    return (
      'a batch exceeds the limits of a transaction, such as 10,000 writes, 2 MiB of new values or 16 MiB of old ones: ' +
      'use smaller batches, or create FlotillaLevel with { atomicBatches: false }'
    );
  if (code !== 'FLOTILLA_INVALID_ARGUMENT') return undefined;
  if (message.startsWith('a value of '))
    return 'a value is over the limit of 32 MiB, so its key keeps the previous value: compress or divide the value';
  if (message.includes('over the limit'))
    return 'a key is over the limit of 1,023 bytes, including its prefix: use shorter keys';
  if (message.includes('lone surrogate'))
    return 'a value has a lone surrogate, which UTF-8 cannot encode: use a serializer that escapes it, such as JSON';
  return undefined;
}

function warnOfFailure({ code, name }: CallError): void {
  if (code === 'FLOTILLA_OVERLOADED')
    warnOfLimit('the client or the cluster is overloaded: make fewer calls at once');
  else if (code !== 'FLOTILLA_MISSING_PARTS')
    warnOnce(
      'FLOTILLA_ADAPTER_CALL_FAILED',
      `a call of a Flotilla adapter failed with ${code ?? name}. If your package hides errors, it may now return old or missing entries: log the errors of Keyv or Level to see each failure`,
    );
}

/** Warns of a failed call. If it has met a limit, replaces the client's advice with that for an adapter. */
export function explained(error: CallError): CallError {
  const message = limitOf(error);
  if (message === undefined) {
    if (!warnedErrors.has(error)) warnOfFailure(error);
    return error;
  }
  warnOfLimit(message);
  return Object.assign(error, { stack: error.stack?.replace(error.message, message), message });
}
