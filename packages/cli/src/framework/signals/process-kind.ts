import type { ProcessKind } from '@flotilla/server/internal/signal-policy';
import type { Options } from '../flags.ts';

/** Selects the column of the signal policy that applies to a command. */
export function processKindOf(name: string, [action]: readonly string[], options: Options): ProcessKind {
  if (name === 'lock') return 'lock';
  const isService =
    name === 'store' ||
    name === 'gateway' ||
    ((name === 'backup' || name === 'standby') && action === 'follow') ||
    (name === 'scale' && options.statefulset !== undefined);
  return isService ? 'service' : 'command';
}
