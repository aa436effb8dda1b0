import { isUntrusted } from '@flotilla/transport/internal/tls-errors';
import { caBundleAdvice } from './ca-bundle.ts';

export function isAbsent(error: unknown): error is Error {
  return error instanceof Error && error.name === 'NoSuchKey';
}

/** Drops the advice of Node.js after the semicolon, which names one of its own flags. */
function untrustedText(message: string): string {
  return `the server's certificate is not trusted (${message.split(';')[0]}): ${caBundleAdvice()}`;
}

/** The cause of a failed request, as part of a sentence. */
export function reasonOf(error: unknown): string {
  const { message, code, name } = error as NodeJS.ErrnoException;
  if (isUntrusted(error as Error)) return untrustedText(message);
  if (message === 'aborted') return 'the connection closed during the response';
  return (message || code || name).replace(/\.$/, '');
}

/** The HTTP status of a failed request, or 0 if there was no response. */
export function statusOf(error: unknown): number {
  return (error as { $metadata?: { httpStatusCode?: number } }).$metadata?.httpStatusCode ?? 0;
}
