import type { ErrorDetails, Retry } from '@flotilla/base';
import { warnOnce } from '../warnings.ts';

/** Many packages hide the errors of their storage, so each limit is also reported as a process warning. */

export interface CallError extends Error {
  readonly code?: string;
  readonly retry?: Retry;
  readonly details?: ErrorDetails;
}

export function adapterError(code: string, retry: Retry, message: string, options?: ErrorOptions): CallError {
  return Object.assign(new Error(message, options), { code, retry, outcome: 'not-applied' });
}

export function limitError(code: string, retry: Retry, message: string): CallError {
  warnOfLimit(message);
  return adapterError(code, retry, message);
}

function warnOfLimit(message: string): void {
  warnOnce('FLOTILLA_ADAPTER_LIMIT', `a call of a Flotilla adapter failed, because ${message}`);
}

function limitOf({ code, details, message }: CallError): string | undefined {
  if (details?.reason === 'transaction-too-large')
    return (
      'a batch exceeds the limits of a transaction, such as 10,000 writes and 2 MiB: ' +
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

/** If an error of the client reports a limit, warns and replaces its advice with that for an adapter. */
export function explained(error: CallError): CallError {
  if (error.code === 'FLOTILLA_OVERLOADED')
    warnOfLimit('the client or the cluster is overloaded: make fewer calls at once');
  const message = limitOf(error);
  if (message === undefined) return error;
  warnOfLimit(message);
  return Object.assign(error, { stack: error.stack?.replace(error.message, message), message });
}
