import { EMPTY_BYTES } from '@flotilla/base';
import { makeSession } from '@flotilla/wire';
import type { LogClock } from '../log-clock.ts';
import type { StoreContext } from '../node/context.ts';

/**
 * Returns a generator of session IDs. It yields an empty ID while the clock is skewed, because the session
 * would start in the future or expire early. The same holds until the clock has been compared with a peer's,
 * since clients reconnect as soon as a store listens.
 */
export function sessionIssuer({ ports, config }: StoreContext, logClock: LogClock): () => Uint8Array {
  const random = ports.random.fork('sessions');
  return () => {
    const isInDoubt = !logClock.isTrusted || (logClock.isUncompared && config().stores.length > 1);
    return isInDoubt ? EMPTY_BYTES : makeSession(logClock.nowMs(), random);
  };
}
