import { decodeAuthPolicy } from '@flotilla/wire';
import { refusal } from '../backup/restore-target.ts';
import { adminCall } from '../calls/admin-call.ts';
import type { StandbyCluster } from './cluster.ts';

/** Refuses users that the import after the commit point would reject. An import skips the names that the standby already has. */
export async function checkImport({ core, call }: StandbyCluster, auth: string): Promise<void> {
  if (auth === '') return;
  const own = decodeAuthPolicy((await adminCall(core, 'authPolicy', {}, call)).policy).users;
  for (const { name, certificates, tokens } of decodeAuthPolicy(auth).users) {
    if (own.some((user) => user.name === name)) continue;
    const holder = own.find(
      (user) =>
        user.certificates.some((each) => certificates.includes(each)) ||
        user.tokens.some((each) => tokens.includes(each)),
    );
    if (holder === undefined) continue;
    throw refusal(
      'credential-in-use',
      `user ${name} of the primary and user ${holder.name} of the standby share a token or certificate: give ${holder.name} another, and revoke the shared one`,
    );
  }
}
