import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { shellWord } from '@flotilla/base';
import { isWildcard } from '@flotilla/server/texts';
import type { Access } from '../../framework/globals.ts';
import { KeyDirectory } from '../../security/cert/key-directory.ts';
import type { DevCredentials, DevPlan } from './plan.ts';

/** `dev --secure`. */

const DAYS = 3_650;
const CLIENT = 'admin';
const HOSTS = ['localhost', '127.0.0.1'];

async function createMissing(files: KeyDirectory, storeIds: readonly string[]): Promise<void> {
  const { createAuthority, createLeaves } = await import('../../security/cert/issue.ts');
  const isMissing = (name: string): boolean => !files.has(name, 'crt');
  if (isMissing('ca')) await createAuthority(files, 'dev', 'ecdsa', DAYS);
  const options = { days: DAYS, hosts: HOSTS };
  await createLeaves(files, storeIds.filter(isMissing), { ...options, role: 'store' });
  await createLeaves(files, [CLIENT].filter(isMissing), { ...options, role: 'client' });
  if (!files.has('console', 'token'))
    files.create('console', 'token', `${randomBytes(32).toString('hex')}\n`);
}

/** Adds an IP address to the certificates that lack it. They may come from a run with another `--host`. */
async function addAddress(files: KeyDirectory, names: readonly string[], address: string): Promise<void> {
  if (isWildcard(address) || HOSTS.includes(address)) return;
  const { renewLeaves } = await import('../../security/cert/issue.ts');
  const lacking = names.filter((name) => files.read(name).certificate.checkIP(address) === undefined);
  await renewLeaves(files, lacking, DAYS, [address]);
}

/** Creates the credentials that do not exist yet, and returns a plan whose stores use them. */
export async function securePlan(
  plan: DevPlan,
  directory: string,
  { tlsPostQuantum }: Access,
): Promise<DevPlan> {
  const files = new KeyDirectory(join(directory, 'certs'));
  const storeIds = plan.stores.map(({ id }) => id);
  await createMissing(files, storeIds);
  // The HTTP API serves with the client's certificate.
  await addAddress(files, [...storeIds, CLIENT], plan.listenHost);
  const credentialsOf = (name: string): DevCredentials => ({
    tlsCa: files.pathOf('ca', 'crt'),
    tlsCert: files.pathOf(name, 'crt'),
    tlsKey: files.pathOf(name, 'key'),
    tokenFile: files.pathOf('console', 'token'),
  });
  const stores = plan.stores.map((store) => {
    const { tlsCa, tlsCert, tlsKey, tokenFile } = credentialsOf(store.id);
    const flags = ['--tls-ca', tlsCa, '--tls-cert', tlsCert, '--tls-key', tlsKey, '--token-file', tokenFile];
    if (tlsPostQuantum !== undefined) flags.push('--tls-post-quantum', tlsPostQuantum);
    return { ...store, args: [...store.args, ...flags] };
  });
  return { ...plan, stores, credentials: credentialsOf(CLIENT) };
}

export function connectionHelp(endpoints: readonly string[], credentials: DevCredentials): string[] {
  const { tlsCa, tlsCert, tlsKey, tokenFile } = credentials;
  const variables = { ENDPOINTS: endpoints.join(','), TLS_CA: tlsCa, TLS_CERT: tlsCert, TLS_KEY: tlsKey };
  return [
    'To connect from another shell:',
    ...Object.entries(variables).map(([name, value]) => `  export FLOTILLA_${name}=${shellWord(value)}`),
    'In a program, pass the contents of these files to connect({ endpoints, tls: { ca, cert, key } }).',
    `The console's token is in ${tokenFile}`,
  ];
}
