import type { ClientCore } from '../core/index.ts';
import type { KeySpace } from '../key-space.ts';

/** The connection and the namespace of a `Db`. */
export interface Scope {
  readonly core: ClientCore;
  readonly keys: KeySpace;
  /** Pauses the timeouts of calls for one key and of commits, whatever the settings of the client. */
  readonly waitsForTransfers?: boolean;
}

/** Returns the scope itself, unless its requests would wait behind a transfer. */
export function uncongested(scope: Scope): Scope {
  const core = scope.core.uncongested();
  return core === scope.core ? scope : { core, keys: scope.keys };
}
