import { type ClusterConfig, clusterFormat, features, limits, type StoreInfo } from '@flotilla/wire';
import { controllerLimits } from '../format.ts';
import { formatList } from '../text.ts';
import { type Decision, refused, unchanged } from './decision.ts';
import * as field from './fields.ts';
import type { CommandSpecs } from './spec.ts';

/** Raises the cluster format. */
export interface SetFormatCommand {
  readonly kind: 'setFormat';
  readonly format: number;
  /** The data directories that have durably raised their storage format; see `incarnationName`. */
  readonly incarnations: readonly string[];
}

/** Each is a store ID, a slash and an incarnation. */
const incarnationNames = field.list(limits.storesMax, field.text(65 + controllerLimits.incarnationBytes));

export const formatCommands: CommandSpecs<SetFormatCommand> = {
  setFormat: {
    since: features.upgrades,
    read: (from, format) => ({ format, incarnations: incarnationNames(from.incarnations, 'incarnations') }),
    decide: ({ config }, command) => setFormat(config, command),
  },
};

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

/**
 * Raises the cluster format. Both preconditions are checked at apply, because a store may register or a move may
 * open after the proposal.
 */
function setFormat(config: ClusterConfig, { format, incarnations }: SetFormatCommand): Decision {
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
