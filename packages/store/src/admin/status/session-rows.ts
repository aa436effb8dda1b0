import type { Host } from '@flotilla/host';
import { sessionLimits } from '@flotilla/wire';
import { extensibleMessage, struct, u16, u53, type ValueOf } from '@flotilla/wire/layout';
import { isLedGroup } from '../../node/data-replicas.ts';
import { EVICT_TO } from '../../sessions/eviction-policy.ts';

export const sessionRowsReport = extensibleMessage(struct({ shard: u16, rows: u53 }));
export type SessionRows = ValueOf<typeof sessionRowsReport>;

/** Returns the led shard that has the most session rows, if it has at least as many as an eviction leaves. */
export function mostSessionRows(host: Host): SessionRows | undefined {
  return [...host.replicas()]
    .filter(isLedGroup)
    .flatMap(({ machine }) => machine.evictions.fullest() ?? [])
    .filter(({ rows }) => rows >= EVICT_TO * sessionLimits.rowsPerShard)
    .sort((one, other) => other.rows - one.rows)[0];
}
