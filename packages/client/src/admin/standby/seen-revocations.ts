import { decodeAuthPolicy, encodeAuthPolicy } from '@flotilla/wire';
import { revocationsOf, withRevocations } from '@flotilla/wire/internal/revocations';

/**
 * Extends an incomplete record of revocations by what the policy of the standby's previous point has or had, and this one
 * lacks. The standby stores the result with its point (docs/internals/standby.md#users-and-roles).
 */
export function withSeenRevocations(auth: string, previous: string): string {
  if (auth === previous || auth === '' || previous === '') return auth;
  const policy = decodeAuthPolicy(auth);
  if (revocationsOf(policy).isComplete) return auth;
  return encodeAuthPolicy(withRevocations(policy, decodeAuthPolicy(previous), policy));
}
