import type { ClientCore } from '../core/index.ts';
import type { KeySpace } from '../key-space.ts';

/** The connection and the namespace of a `Db`. */
export interface Scope {
  readonly core: ClientCore;
  readonly keys: KeySpace;
}
