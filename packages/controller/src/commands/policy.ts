import type { ControlValue } from '@flotilla/ports';
import {
  type ClusterConfig,
  type ClusterPolicy,
  clusterFormat,
  features,
  limits,
  type PolicyExtensions,
  samePolicy,
  supports,
} from '@flotilla/wire';
import { formatMs } from '../text.ts';
import { type Decision, refused, unchanged } from './decision.ts';
import * as field from './fields.ts';
import type { CommandSpecs } from './spec.ts';

/** Undefined fields keep their current value. */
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

/** Omits the settings that the command does not set, so that they do not replace the current ones. */
function readExtensions(value: ControlValue): PolicyExtensions {
  const settings = field.all({
    autoCompact: field.optional(field.flag),
    replaceAfterMs: field.optional(field.count),
    maintenance: field.optional(field.flag),
  })(field.object(value, 'extensions'));
  return Object.fromEntries(Object.entries(settings).filter(([, setting]) => setting !== undefined));
}

export const policyCommands: CommandSpecs<PolicyCommand> = {
  policy: {
    entryFormat: ({ extensions }) => (extensions === undefined ? undefined : features.policyExtensions),
    read: (from, format) => ({
      ...readSettings(from),
      ...(supports(format, 'policyExtensions') ? { extensions: readExtensions(from.extensions) } : {}),
    }),
    decide: ({ config }, command) => setPolicy(config, command),
  },
};

/** Updates the policy. Omitted fields keep their current value. */
function setPolicy(config: ClusterConfig, command: PolicyCommand): Decision {
  const { replaceAfterMs = 0 } = command.extensions ?? {};
  if (replaceAfterMs > 0 && replaceAfterMs < limits.replaceAfterMsMin) {
    const least = formatMs(limits.replaceAfterMsMin);
    return refused(
      'bad-request',
      `self-repair cannot start after ${replaceAfterMs} ms: allow at least ${least}`,
    );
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
  return samePolicy(policy, now)
    ? unchanged(`${text}, as before`)
    : { kind: 'changed', cause: text, message: text, policy };
}

function policyText({ auto, moveBytesPerSecond, movesPerStore }: ClusterPolicy): string {
  const rate = moveBytesPerSecond === 0 ? 'unlimited' : `${moveBytesPerSecond} bytes/s`;
  return `automatic rebalancing ${auto ? 'on' : 'off'}; incoming moves per store: ${movesPerStore} at a time, rate ${rate}`;
}

/** Names only the settings that the command sets. */
function extensionsText({ extensions = {} }: PolicyCommand): string {
  const { autoCompact, replaceAfterMs, maintenance } = extensions;
  let text = '';
  if (autoCompact !== undefined) text += `; automatic compaction ${autoCompact ? 'on' : 'off'}`;
  if (replaceAfterMs !== undefined)
    text += `; self-repair ${replaceAfterMs === 0 ? 'off' : `after ${formatMs(replaceAfterMs)}`}`;
  if (maintenance !== undefined) text += `; maintenance mode ${maintenance ? 'on' : 'off'}`;
  return text;
}

/** The text is stored, so it must match that of older binaries while the cluster uses format 1. */
function format1PolicyText({ auto, moveBytesPerSecond, movesPerStore }: ClusterPolicy): string {
  const pace = moveBytesPerSecond === 0 ? 'as fast as it goes' : `up to ${moveBytesPerSecond} bytes/s`;
  return `balancing by load ${auto ? 'by itself' : 'on request'}; moves ${pace} into a store, ${movesPerStore} at a time`;
}
