import { sameRule } from '@flotilla/wire/internal/extent';
import type { ShardOrigin } from '@flotilla/wire/internal/shard-map';
import { fetchConfig } from '../../calls/admin-call.ts';
import { sleep } from '../../calls/timer.ts';
import type { ClientCore } from '../../core/index.ts';
import { UnavailableError } from '../../errors.ts';
import type { CallOptions } from '../../promise-operations.ts';

/** The splits of a range cluster, as its backups and points record them (docs/internals/backups.md#backups-of-ranges). */

const POLL_MS = 20;
const PUBLICATION_MS = 30_000;

/** The origins that a range cluster had with `shardCount` shards. It waits until the controller has published the last. */
export async function publishedOrigins(
  core: ClientCore,
  shardCount: number,
  call: CallOptions,
): Promise<readonly ShardOrigin[] | undefined> {
  const { clock } = core.ports;
  const deadlineMs = clock.monoMs() + PUBLICATION_MS;
  let origins = core.routes.config?.origins;
  while (origins !== undefined && origins.length < shardCount - 1) {
    if (clock.monoMs() >= deadlineMs)
      throw new UnavailableError(
        `the controller has not yet recorded the new shard ${shardCount - 1}; see \`flotilla status\``,
      );
    await sleep(core, POLL_MS, call.signal);
    ({ origins } = await fetchConfig(core, call));
  }
  return origins?.slice(0, shardCount - 1);
}

/** The number of splits with which both lists begin. */
export function commonOrigins(left: readonly ShardOrigin[], right: readonly ShardOrigin[]): number {
  const differing = right.findIndex(
    ({ parent, rule }, at) => left[at]?.parent !== parent || !sameRule(left[at].rule, rule),
  );
  return differing < 0 ? right.length : differing;
}

/** Whether `later` begins with the splits of `earlier`. */
export function continuesOrigins(later: readonly ShardOrigin[], earlier: readonly ShardOrigin[]): boolean {
  return commonOrigins(later, earlier) === earlier.length;
}
