import { type ClusterConfig, clusterFormat, type StoreInfo } from '@flotilla/wire';
import { formatList } from '../text.ts';
import type { SetFormatCommand } from './command.ts';
import { type Decision, refused, unchanged } from './decision.ts';

/** Identifies one data directory in a {@link SetFormatCommand}. Store ids contain no slash. */
export function incarnationName({
  storeId,
  incarnation,
}: Pick<StoreInfo, 'storeId' | 'incarnation'>): string {
  return `${storeId}/${incarnation}`;
}

/** Why open moves prevent a change of format; undefined if there are none. */
export function openMovesBlocker({ shards }: ClusterConfig): string | undefined {
  const moves = shards.flatMap(({ intent }, shard) =>
    intent === undefined ? [] : [`shard ${shard} in move ${intent.moveId}`],
  );
  if (moves.length === 0) return undefined;
  return `moves are open (${formatList(moves, 8)}): let them finish or cancel them; see flotilla moves`;
}

/** Both preconditions are checked at apply, because a store may register or a move may open after the proposal. */
export function setFormat(config: ClusterConfig, { format, incarnations }: SetFormatCommand): Decision {
  if (clusterFormat(config) >= format)
    return unchanged(`the cluster already uses format ${clusterFormat(config)}`);
  const raised = new Set(incarnations);
  const missing = config.stores.filter((store) => !raised.has(incarnationName(store)));
  if (missing.length > 0) {
    const stores = formatList(missing.map(({ storeId }) => storeId));
    return refused(
      'format-not-raised',
      `no confirmation of storage format ${format} from ${stores}: try again`,
      'backoff',
    );
  }
  const blocker = openMovesBlocker(config);
  if (blocker !== undefined) return refused('upgrade-blocked', `cannot finalize the upgrade: ${blocker}`);
  return {
    kind: 'changed',
    cause: `upgrade to format ${format}`,
    message: `the cluster now uses format ${format}`,
    format,
  };
}
