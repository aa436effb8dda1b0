export function isAbsent(error: unknown): error is Error {
  return error instanceof Error && error.name === 'NoSuchKey';
}

/** The cause of a failed request, as part of a sentence. */
export function reasonOf(error: unknown): string {
  const { message, code, name } = error as NodeJS.ErrnoException;
  if (message === 'aborted') return 'the connection closed during the response';
  return (message || code || name).replace(/\.$/, '');
}

/** The HTTP status of a failed request, or 0 if there was no response. */
export function statusOf(error: unknown): number {
  return (error as { $metadata?: { httpStatusCode?: number } }).$metadata?.httpStatusCode ?? 0;
}
