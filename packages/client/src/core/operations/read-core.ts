import type { ClientCore } from '../client-core.ts';
import type { ShardSets } from '../routing/shard-sets.ts';
import type { ReadOperation } from './operation.ts';

type Shared =
  'ports' | 'settings' | 'routes' | 'counts' | 'rangeBacklogMs' | 'deadlineMs' | 'whenRouted' | 'onClosed';

/** What scans, counts and reads of many keys need. It is the client's core, or a snapshot. */
export interface ReadCore extends Pick<ClientCore, Shared | 'sendEarly' | 'giveUp'> {
  readonly shardSets: Pick<ShardSets, 'all'>;
  submit(operation: ReadOperation): void;
}
