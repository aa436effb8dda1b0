import { type ClusterConfig, type ClusterPolicy, clusterFormat } from '@flotilla/wire';
import type { PolicyCommand } from './command.ts';
import { type Decision, unchanged } from './decision.ts';

/** Updates the move policy. Omitted fields keep their current value. */
export function setPolicy(config: ClusterConfig, command: PolicyCommand): Decision {
  const now = config.policy;
  const policy: ClusterPolicy = {
    auto: command.auto ?? now.auto,
    moveBytesPerSecond: command.moveBytesPerSecond ?? now.moveBytesPerSecond,
    movesPerStore: command.movesPerStore ?? now.movesPerStore,
  };
  const text = `policy: ${clusterFormat(config) > 1 ? policyText(policy) : format1PolicyText(policy)}`;
  const isSame =
    policy.auto === now.auto &&
    policy.moveBytesPerSecond === now.moveBytesPerSecond &&
    policy.movesPerStore === now.movesPerStore;
  return isSame ? unchanged(`${text}, as before`) : { kind: 'changed', cause: text, message: text, policy };
}

function policyText({ auto, moveBytesPerSecond, movesPerStore }: ClusterPolicy): string {
  const rate = moveBytesPerSecond === 0 ? 'unlimited' : `${moveBytesPerSecond} bytes/s`;
  return `automatic rebalancing ${auto ? 'on' : 'off'}; incoming moves per store: ${movesPerStore} at a time, rate ${rate}`;
}

/** The text is stored, so it must match that of older binaries while the cluster uses format 1. */
function format1PolicyText({ auto, moveBytesPerSecond, movesPerStore }: ClusterPolicy): string {
  const pace = moveBytesPerSecond === 0 ? 'as fast as it goes' : `up to ${moveBytesPerSecond} bytes/s`;
  return `balancing by load ${auto ? 'by itself' : 'on request'}; moves ${pace} into a store, ${movesPerStore} at a time`;
}
