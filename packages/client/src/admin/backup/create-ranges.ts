import { formatList, Writer } from '@flotilla/base';
import { type ClusterConfig, writeConfig } from '@flotilla/wire';
import { newRanges } from '@flotilla/wire/internal/range-creation';
import { adminCall, fetchConfig } from '../../calls/admin-call.ts';
import { sleep } from '../../calls/timer.ts';
import type { ClientCore } from '../../core/index.ts';
import { UnavailableError } from '../../errors.ts';
import { type CallOptions, timeoutOf } from '../../promise-operations.ts';
import type { RestoreSource } from './ports.ts';
import { chooseOwners } from './range-owners.ts';
import { refusal } from './restore-target.ts';

/** The requests to the controller with which a closed cluster gets the shards of a backup (docs/internals/backups.md#creating-the-ranges-of-a-target). */

const POLL_MS_MIN = 10;
const POLL_MS_MAX = 500;

/** Has no effect unless `config`, under which all shards were closed, is still the latest. */
export async function requestShards(
  core: ClientCore,
  config: ClusterConfig,
  source: RestoreSource,
  call: CallOptions,
): Promise<void> {
  const { backupId, shardCount, origins } = source;
  const change = { requestId: core.requestId(), ifConfig: config.number };
  if (origins === undefined) {
    // The restore raises the floors when it closes all shards of the backup.
    const floors = { revisionFloor: 0, timeFloor: 0, sessionCutoff: 0 };
    await adminCall(core, 'mergeShards', { ...change, shardCount, ...floors }, call);
    return;
  }
  const added = origins.slice(config.shards.length - 1);
  const ranges = newRanges.encode({ origins: added, owners: chooseOwners(config, source) });
  await adminCall(core, 'createRanges', { ...change, backupId, ranges }, call);
}

/** Returns the first config for which `obstacleOf` names nothing. The wait counts as one step for the timeout. */
export async function waitForConfig(
  core: ClientCore,
  call: CallOptions,
  obstacleOf: (config: ClusterConfig) => string | undefined,
): Promise<ClusterConfig> {
  const { clock } = core.ports;
  const deadlineMs = core.deadlineMs(timeoutOf(call));
  for (let delayMs = POLL_MS_MIN; ; delayMs = Math.min(POLL_MS_MAX, 2 * delayMs)) {
    const config = await fetchConfig(core, call);
    const obstacle = obstacleOf(config);
    if (obstacle === undefined) return withRoutes(core, config);
    if (clock.monoMs() >= deadlineMs) throw new UnavailableError(`${obstacle} (see \`flotilla status\`)`);
    await sleep(core, delayMs, call.signal);
  }
}

/** The client fails its open calls when it learns of a merge, so that must not happen during the next steps. */
function withRoutes(core: ClientCore, config: ClusterConfig): ClusterConfig {
  if ((config.extensions?.mergeEpoch ?? 0) === core.routes.mergeEpoch) return config;
  const out = new Writer();
  writeConfig(out, config);
  core.onConfig(out.take());
  return config;
}

export function openCreation({ extensions }: ClusterConfig): string | undefined {
  const creation = extensions?.rangeCreation ?? extensions?.merge;
  if (creation === undefined) return undefined;
  // Concurrent runs can reopen a shard, whose group then never creates its shards.
  return `the shards have not yet been created in group ${formatList(creation.pending)}; if that lasts although the group has a leader, restore into a new cluster`;
}

/** What must end before shards can be created. Throws `RefusedError` for a move that does not end by itself. */
export function openChange({ shards, extensions }: ClusterConfig): string | undefined {
  if (shards.some(({ intent }) => intent?.paused === true))
    throw refusal(
      'moves-open',
      'a paused move keeps the restore from creating its shards: resume or cancel it; see `flotilla moves`',
    );
  if (shards.some(({ intent }) => intent !== undefined)) return 'a shard is still moving';
  if (extensions?.doubling !== undefined) return 'the shards are still doubling';
  return extensions?.split && `shard ${extensions.split.shard} is still splitting`;
}
