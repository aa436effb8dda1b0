import type { ClientCore } from '../core/index.ts';
import type { ReadCore } from '../core/operations/read-core.ts';
import type { KeySpace } from '../key-space.ts';

/** The connection and the namespace of a `Db`. */
export interface Scope {
  readonly core: ClientCore;
  readonly keys: KeySpace;
  /** Pauses the timeouts of calls for one key and of commits, whatever the settings of the client. */
  readonly waitsForTransfers?: boolean;
}

/** The source and the namespace of reads: those of a `Db`, or of a snapshot. */
export interface ReadScope {
  readonly core: ReadCore;
  readonly keys: KeySpace;
}

/** Returns the scope itself, unless its requests would wait behind a transfer. */
export function uncongested(scope: Scope): Scope {
  const core = scope.core.uncongested();
  return core === scope.core ? scope : { core, keys: scope.keys };
}
