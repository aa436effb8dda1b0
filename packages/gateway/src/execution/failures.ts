import { FlotillaError, PermissionDeniedError, RefusedError } from '@flotilla/client';
import { ReplyError } from '../resp/reply.ts';

export function isDenial(error: unknown): boolean {
  return (
    error instanceof PermissionDeniedError ||
    (error instanceof RefusedError && error.reason === 'unauthenticated')
  );
}

/** Converts a failure to a reply. Every code but `UNKNOWN` promises that the command changed nothing. */
export function failureReply(error: unknown, writes: boolean): ReplyError {
  if (error instanceof ReplyError) return error;
  const known = error instanceof FlotillaError ? error : undefined;
  const message = Buffer.from(known?.message ?? String(error)).toString('latin1');
  if (writes && known?.outcome !== 'not-applied')
    return new ReplyError(`UNKNOWN the write may have been applied, or may still be: ${message}`);
  if (isDenial(error)) return new ReplyError(`NOPERM ${message}`);
  return new ReplyError(`${known?.retry === 'backoff' ? 'TRYAGAIN' : 'ERR'} ${message}`);
}
