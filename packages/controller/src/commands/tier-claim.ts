import {
  type ClaimPosition,
  type ClusterConfig,
  type ConfigExtensions,
  clusterFormat,
  features,
  initialClaim,
  permitsDeletion,
  type TierClaim,
} from '@flotilla/wire';
import { supports } from '@flotilla/wire/internal/versions';
import { type Decision, unchanged } from './decision.ts';
import * as field from './fields.ts';
import type { CommandSpecs } from './spec.ts';

/** Each command names the claim that its store has compared with the destination, and has no effect on another. */
export type ClaimCommand = ClaimPosition &
  (
    | { readonly kind: 'tierRenewClaim'; readonly token: number; readonly adopts: boolean }
    | { readonly kind: 'tierConflict'; readonly conflictEpoch: number }
  );

const position = { epoch: field.count, sequence: field.count };

export const claimCommands: CommandSpecs<ClaimCommand> = {
  tierRenewClaim: {
    since: features.tierClaims,
    read: field.all({ ...position, token: field.count, adopts: field.flag }),
    decide: ({ config }, command) => decide(config, command, 'renew the claim on the tiering destination'),
  },
  tierConflict: {
    since: features.tierClaims,
    read: field.all({ ...position, conflictEpoch: field.count }),
    decide: ({ config }, command) =>
      decide(config, command, 'another copy of the cluster has written to the tiering destination'),
  },
};

function decide(config: ClusterConfig, command: ClaimCommand, cause: string): Decision {
  const tierClaim = claimAfter(config.extensions?.tierClaim ?? initialClaim, command);
  return tierClaim === undefined
    ? unchanged('the claim has changed meanwhile')
    : { kind: 'changed', cause, message: cause, extensions: { tierClaim } };
}

/** Returns undefined if the command has no effect. */
export function claimAfter(claim: TierClaim, command: ClaimCommand): TierClaim | undefined {
  if (command.epoch !== claim.epoch || command.sequence !== claim.sequence) return undefined;
  if (command.kind === 'tierConflict') {
    const { conflictEpoch } = command;
    return conflictEpoch > (claim.conflictEpoch ?? -1) ? { ...claim, conflictEpoch } : undefined;
  }
  if (claim.conflictEpoch !== undefined) return undefined;
  const isAdopted = claim.isAdopted || command.adopts;
  return { ...claim, sequence: claim.sequence + 1, token: command.token, isAdopted };
}

/** Whether the cluster deletes no objects until an operator lets it take over. */
export function needsTakeOver({ extensions }: ClusterConfig): boolean {
  const claim = extensions?.tierClaim;
  return claim !== undefined && !permitsDeletion(claim);
}

/** Supersedes all known markers, and starts the retention of all objects again. Changes nothing before format 4. */
export function nextEpoch(
  config: ClusterConfig,
  { isAdopted }: Pick<TierClaim, 'isAdopted'>,
): ConfigExtensions {
  if (!supports(clusterFormat(config), 'tierClaims')) return {};
  const { epoch, conflictEpoch = epoch, token } = config.extensions?.tierClaim ?? initialClaim;
  return { tierClaim: { epoch: conflictEpoch + 1, sequence: 0, token, isAdopted } };
}
