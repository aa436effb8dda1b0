import type { ControlValue } from '@flotilla/ports';
import {
  type ClusterConfig,
  type ClusterPolicy,
  clusterFormat,
  features,
  limits,
  type PolicyExtensions,
  samePolicy,
  withPublicKey,
} from '@flotilla/wire';
import { supports } from '@flotilla/wire/internal/versions';
import { formatMs } from '../text.ts';
import { type Decision, refused, unchanged } from './decision.ts';
import * as field from './fields.ts';
import type { CommandSpecs } from './spec.ts';
import { NEEDS_RANGES } from './split.ts';

/** Changes the cluster policy. Undefined fields keep their current value. */
export interface PolicyCommand {
  readonly kind: 'policy';
  readonly auto: boolean | undefined;
  /** 0: no limit. */
  readonly moveBytesPerSecond: number | undefined;
  readonly movesPerStore: number | undefined;
  /** The settings that exist since format 2. */
  readonly extensions?: PolicyExtensions;
}

const readSettings = field.all({
  auto: field.optional(field.flag),
  moveBytesPerSecond: field.optional(field.count),
  movesPerStore: field.optional(field.range(1, limits.movesPerStoreMax)),
});

const watchSettings = ['watchRetentionMs', 'watchRetentionBytes', 'watchFeeds'] as const;

const watchRanges = {
  watchRetentionMs: { what: 'the retention time of watches, in ms,', min: 1_000, max: 30 * 86_400_000 },
  watchRetentionBytes: { what: 'the history of watches, in bytes per group,', min: 4_096, max: 2 ** 40 },
  watchFeeds: { what: 'the limit on the feeds of watches', min: 1, max: 262_144 },
} as const;

const readWatchSettings = field.all({
  watchRetentionMs: field.optional(field.count),
  watchRetentionBytes: field.optional(field.count),
  watchFeeds: field.optional(field.count),
});

const SPLIT_BYTES_MIN = 1_024;

const readSplitSettings = field.all({
  autoSplit: field.optional(field.flag),
  splitBytes: field.optional(field.count),
});

const readGroupChoice = field.all({ fewestGroups: field.optional(field.flag) });

function setsSplits({ autoSplit, splitBytes }: PolicyExtensions = {}): boolean {
  return autoSplit !== undefined || splitBytes !== undefined;
}

/** Omits the settings that the command does not set, so that they do not replace the current ones. */
function readExtensions(value: ControlValue, format: number): PolicyExtensions {
  const from = field.object(value, 'extensions');
  const settings = field.all({
    autoCompact: field.optional(field.flag),
    replaceAfterMs: field.optional(field.count),
    maintenance: field.optional(field.flag),
  })(from);
  const all = {
    ...settings,
    ...(supports(format, 'watchPolicy') ? readWatchSettings(from) : {}),
    ...(supports(format, 'evidence') ? field.all({ evidence: field.optional(field.flag) })(from) : {}),
    ...(supports(format, 'rangeLayout') ? readSplitSettings(from) : {}),
    ...(supports(format, 'groupChoice') ? readGroupChoice(from) : {}),
  };
  // With this type, `all[name]` does not compile if a setting has no reader above.
  const names = Object.keys(all) as (keyof PolicyExtensions)[];
  const set = names.filter((name) => all[name] !== undefined);
  return Object.fromEntries(set.map((name) => [name, all[name]]));
}

function formatOf(extensions: PolicyExtensions): number {
  if (extensions.fewestGroups !== undefined) return features.groupChoice;
  if (setsSplits(extensions)) return features.rangeLayout;
  if (extensions.evidence !== undefined) return features.evidence;
  const setsWatches = watchSettings.some((name) => extensions[name] !== undefined);
  return setsWatches ? features.watchPolicy : features.policyExtensions;
}

export const policyCommands: CommandSpecs<PolicyCommand> = {
  policy: {
    entryFormat: ({ extensions }) => (extensions === undefined ? undefined : formatOf(extensions)),
    read: (from, format) => ({
      ...readSettings(from),
      ...(supports(format, 'policyExtensions')
        ? { extensions: readExtensions(from.extensions, format) }
        : {}),
    }),
    decide: ({ config }, command) => setPolicy(config, command),
  },
};

/** Updates the policy. Omitted fields keep their current value. */
function setPolicy(config: ClusterConfig, command: PolicyCommand): Decision {
  const { replaceAfterMs = 0, splitBytes = SPLIT_BYTES_MIN } = command.extensions ?? {};
  if (setsSplits(command.extensions) && config.origins === undefined) return NEEDS_RANGES;
  if (splitBytes < SPLIT_BYTES_MIN)
    return refused(
      'bad-request',
      `shards cannot split at ${splitBytes} bytes: use at least ${SPLIT_BYTES_MIN}`,
    );
  if (replaceAfterMs > 0 && replaceAfterMs < limits.replaceAfterMsMin) {
    const least = formatMs(limits.replaceAfterMsMin);
    return refused(
      'bad-request',
      `self-repair cannot start after ${replaceAfterMs} ms: allow at least ${least}`,
    );
  }
  for (const name of watchSettings) {
    const { what, min, max } = watchRanges[name];
    const value = command.extensions?.[name] ?? min;
    if (value < min || value > max)
      return refused('bad-request', `${what} cannot be ${value}: use ${min} to ${max}`);
  }
  const now = config.policy;
  const policy: ClusterPolicy = {
    ...now,
    ...command.extensions,
    auto: command.auto ?? now.auto,
    moveBytesPerSecond: command.moveBytesPerSecond ?? now.moveBytesPerSecond,
    movesPerStore: command.movesPerStore ?? now.movesPerStore,
  };
  const text = `policy: ${supports(clusterFormat(config), 'policyExtensions') ? policyText(policy) + extensionsText(command) : format1PolicyText(policy)}`;
  if (samePolicy(policy, now)) return unchanged(`${text}, as before`);
  const changed = { kind: 'changed', cause: text, message: text, policy } as const;
  if (policy.evidence === now.evidence) return changed;
  // A store that has lost its key can register another when evidence is next turned on.
  return {
    ...changed,
    stores: config.stores.map((store) => withPublicKey(store)),
    extensions: { evidenceEpoch: policy.evidence === true ? config.number + 1 : undefined },
  };
}

function policyText({ auto, moveBytesPerSecond, movesPerStore }: ClusterPolicy): string {
  const rate = moveBytesPerSecond === 0 ? 'unlimited' : `${moveBytesPerSecond} bytes/s`;
  return `automatic rebalancing ${auto ? 'on' : 'off'}; incoming moves per store: ${movesPerStore} at a time, rate ${rate}`;
}

/** Names only the settings that the command sets. */
function extensionsText({ extensions = {} }: PolicyCommand): string {
  const { autoCompact, replaceAfterMs, maintenance, watchRetentionMs, watchRetentionBytes, watchFeeds } =
    extensions;
  let text = '';
  if (autoCompact !== undefined) text += `; automatic compaction ${autoCompact ? 'on' : 'off'}`;
  if (replaceAfterMs !== undefined)
    text += `; self-repair ${replaceAfterMs === 0 ? 'off' : `after ${formatMs(replaceAfterMs)}`}`;
  if (maintenance !== undefined) text += `; maintenance mode ${maintenance ? 'on' : 'off'}`;
  if (extensions.evidence !== undefined) text += `; evidence ${extensions.evidence ? 'on' : 'off'}`;
  if (watchRetentionMs !== undefined) text += `; watch events kept for ${formatMs(watchRetentionMs)}`;
  if (watchRetentionBytes !== undefined)
    text += `; up to ${watchRetentionBytes} bytes of watch events per group`;
  if (watchFeeds !== undefined)
    text += `; up to ${watchFeeds} watched keys and as many prefixes per user and shard`;
  const { autoSplit, splitBytes, fewestGroups } = extensions;
  if (autoSplit !== undefined) text += `; automatic splits ${autoSplit ? 'on' : 'off'}`;
  if (splitBytes !== undefined) text += `; shards split above ${splitBytes} bytes`;
  if (fewestGroups !== undefined) text += `; ${fewestGroups ? 'fewest groups' : 'one group per store'}`;
  return text;
}

/**
 * Describes a policy in the words of format 1. The text is stored, so it must match that of older binaries while the
 * cluster uses format 1.
 */
function format1PolicyText({ auto, moveBytesPerSecond, movesPerStore }: ClusterPolicy): string {
  const pace = moveBytesPerSecond === 0 ? 'as fast as it goes' : `up to ${moveBytesPerSecond} bytes/s`;
  return `balancing by load ${auto ? 'by itself' : 'on request'}; moves ${pace} into a store, ${movesPerStore} at a time`;
}
