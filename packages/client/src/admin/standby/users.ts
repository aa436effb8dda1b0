import { formatList } from '@flotilla/base';
import { type AuthPolicy, decodeAuthPolicy, encodeAuthPolicy } from '@flotilla/wire';
import {
  type OwnCredential,
  type PromotedPolicy,
  promotedPolicy,
} from '@flotilla/wire/internal/promoted-policy';
import { adminCall } from '../../calls/admin-call.ts';
import { RefusedError } from '../../errors.ts';
import { credentialText } from '../auth/credential-text.ts';
import { differingNames, type PolicyStep, policySteps } from '../auth/policy-steps.ts';
import { refusal } from '../backup/restore-target.ts';
import type { StandbyCluster } from './cluster.ts';
import type { PromoteOptions, UserPlan } from './types.ts';

/** Gives a standby the users and roles of its primary (docs/internals/standby.md#users-and-roles). */

const CHANGES_AT_ONCE = 16;

interface Decision extends PromotedPolicy {
  readonly own: AuthPolicy;
  readonly primary: AuthPolicy;
}

/** Says what `importUsers` would change at a point with the policy `auth`, and rejects if it would be refused. */
export async function planUsers(
  cluster: StandbyCluster,
  auth: string,
  options: PromoteOptions,
): Promise<UserPlan | undefined> {
  if (auth === '' || options.skipAuth === true) return undefined;
  const decision = await decide(cluster, auth, options);
  const { own, primary, policy, kept, dropped } = decision;
  const [before, after, atPrimary] = [namesOf(own), namesOf(policy), namesOf(primary)];
  return {
    added: [...after.difference(before)],
    replaced: differingNames(own, policy),
    removed: [...before.difference(after), ...dropped.map(textOf)],
    kept: [...after.difference(atPrimary), ...kept.filter(({ kind }) => kind !== 'shared').map(textOf)],
    warnings: warningsOf(decision),
  };
}

/** Must finish before any shard opens. It continues from any step of an earlier run. */
export async function importUsers(
  cluster: StandbyCluster,
  auth: string,
  options: PromoteOptions,
): Promise<void> {
  if (auth === '' || options.skipAuth === true) return;
  for (let { own, policy } = await decide(cluster, auth, options); ;) {
    try {
      for (const phase of policySteps(own, policy)) {
        for (let at = 0; at < phase.length; at += CHANGES_AT_ONCE)
          await sendAll(cluster, phase.slice(at, at + CHANGES_AT_ONCE));
      }
      return;
    } catch (error) {
      if (!(error instanceof RefusedError)) throw error;
      // A removal is refused if another run has just made it.
      const before = encodeAuthPolicy(own);
      ({ own, policy } = await decide(cluster, auth, options));
      if (encodeAuthPolicy(own) === before) throw error;
    }
  }
}

async function decide(
  { core, call }: StandbyCluster,
  auth: string,
  { keepUsers = false }: PromoteOptions,
): Promise<Decision> {
  const { policy, credential } = await adminCall(core, 'authPolicy', {}, call);
  const [own, primary] = [decodeAuthPolicy(policy), decodeAuthPolicy(auth)];
  const result = promotedPolicy(own, primary, { caller: [credential], keepUsers });
  if ('reason' in result) throw refusal(result.reason, result.message);
  return { ...result, own, primary };
}

async function sendAll({ core, call }: StandbyCluster, steps: readonly PolicyStep[]): Promise<void> {
  const calls = steps.map((step) =>
    'action' in step
      ? adminCall(core, 'changeAuth', { requestId: core.requestId(), change: step }, call)
      : adminCall(core, 'limitUser', { requestId: core.requestId(), ...step }, call),
  );
  for (const result of await Promise.allSettled(calls)) if (result.status === 'rejected') throw result.reason;
}

function warningsOf({ kept, dropped }: Decision): string[] {
  const unverified = (credentials: readonly OwnCredential[], consequence: string): string[] => {
    const names = credentials.filter(({ kind }) => kind === 'unverified').map(textOf);
    if (names.length === 0) return [];
    return [
      `the primary has no complete record of its revocations, and may have revoked ${formatList(names)}. ${consequence}`,
    ];
  };
  return [
    ...unverified(dropped, 'If it has not, add --keep-users to prevent the removal'),
    ...unverified(kept, 'If it has, repeat the revocation after the promotion'),
    ...kept
      .filter(({ kind }) => kind === 'moved')
      .map(
        (each) =>
          `${textOf(each)} stays with that user, although it belongs to the admin ${each.holder?.name} on the primary`,
      ),
  ];
}

function namesOf({ users, roles }: AuthPolicy): Set<string> {
  return new Set([...users.map(({ name }) => `user ${name}`), ...roles.map(({ name }) => `role ${name}`)]);
}

function textOf({ credential, user }: OwnCredential): string {
  return credentialText(credential, user.name);
}
