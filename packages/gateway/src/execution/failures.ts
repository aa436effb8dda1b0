import { FlotillaError, PermissionDeniedError } from '@flotilla/client';
import { type Reply, ReplyError, TooLarge } from '../resp/reply.ts';

/** The reply to a write that may have been applied, or may still be. */
export class UnknownOutcome extends ReplyError {}

export function notRunReply(): ReplyError {
  return new ReplyError(
    'TRYAGAIN the command was not run, because it could overtake an earlier write with an unknown outcome: connect again',
  );
}

/**
 * Returns the reply for a command that more requests follow. After `TRYAGAIN`, clients such as go-redis resend the whole
 * pipeline, which would repeat its other writes.
 */
export function withinPipeline(reply: Reply): Reply {
  const isTryAgain = reply instanceof ReplyError && reply.message.startsWith('TRYAGAIN ');
  return isTryAgain ? new ReplyError(reply.message.replace('TRYAGAIN', 'UNAVAILABLE')) : reply;
}

/** Whether a reply reports overload or unavailability, and not a fault of the command. */
export function isServiceFailure(reply: Reply): boolean {
  return reply instanceof ReplyError && /^(?:TRYAGAIN|UNAVAILABLE|UNKNOWN) /.test(reply.message);
}

/** Returns why the cluster is closed, if that caused the error. The gateway connects again, so its callers may retry. */
export function closureOf(error: unknown): 'demoted' | 'standby' | 'replaced' | undefined {
  if (!(error instanceof FlotillaError)) return undefined;
  const reason = error.details.role ?? error.details.reason;
  return reason === 'demoted' || reason === 'standby' || reason === 'replaced' ? reason : undefined;
}

/** Whether some operations of a failed commit may succeed without the others. */
export function isIndividual(error: unknown): boolean {
  if (closureOf(error) !== undefined) return false;
  if (error instanceof FlotillaError) return error.outcome === 'not-applied' && error.retry === 'never';
  return error instanceof ReplyError;
}

/** Whether a commit has changed nothing because it exceeds a limit of the gateway or the cluster. */
export function isTooLarge(error: unknown): boolean {
  if (error instanceof FlotillaError) return error.details.reason === 'transaction-too-large';
  return error instanceof TooLarge;
}

export function isDenial(error: unknown): boolean {
  if (error instanceof PermissionDeniedError) return true;
  // A store gives the second reason for every invalid token after the fifth from this gateway.
  const reason = error instanceof FlotillaError ? error.details.reason : undefined;
  return reason === 'unauthenticated' || reason === 'too-many-attempts';
}

/** Converts a failure to a reply. Every code but `UNKNOWN` promises that the command changed nothing. */
export function failureReply(error: unknown, writes: boolean): ReplyError {
  if (error instanceof ReplyError) return error;
  const known = error instanceof FlotillaError ? error : undefined;
  const message = Buffer.from(known?.message ?? String(error)).toString('latin1');
  if (writes && known?.outcome !== 'not-applied')
    return new UnknownOutcome(`UNKNOWN the write may have been applied, or may still be: ${message}`);
  if (isDenial(error)) return new ReplyError(`NOPERM ${message}`);
  const mayRetry = known?.retry === 'backoff' || closureOf(error) !== undefined;
  return new ReplyError(`${mayRetry ? 'TRYAGAIN' : 'ERR'} ${message}`);
}
