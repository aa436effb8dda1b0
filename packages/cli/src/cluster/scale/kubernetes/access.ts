import type { Db } from '@flotilla/client';
import { CommandFailure } from '../../../framework/failure.ts';
import { readTokens } from '../../../framework/token-files.ts';

/** Enables access control in a new cluster, and checks the scaler's own rights (docs/internals/kubernetes.md). */

/** The keys that the user `app` may use. `deploy/components/gateway-prefix` stores the keys of Redis clients under `redis/`. */
const APP_PREFIXES = ['app/', 'redis/'];

export interface TokenFiles {
  /** The token file of the administrator `jobs`, as whom the scaler connects. */
  readonly jobs: string;
  /** The token file of the user `app`. */
  readonly app: string;
}

/**
 * Enables access control in a cluster that has no data group yet, and resumes an interrupted attempt. Any other cluster is
 * left alone, so that an operator's revocations last.
 */
export async function secureNewCluster(
  { admin }: Db,
  files: TokenFiles,
  log: (text: string) => void,
): Promise<void> {
  if ((await admin.config()).groups.length > 0) return;
  const { auth } = admin;
  const { users, roles } = await auth.list();
  const addUser = async (user: keyof TokenFiles, role: string): Promise<void> => {
    if (!users.some(({ name }) => name === user))
      await auth.addUser(user, { roles: [role], tokens: readTokens(files[user]) });
  };
  await addUser('jobs', 'admin');
  // Add `app` only afterwards: until every store enforces access control, any user's token has all rights.
  await auth.enable();
  if (!roles.some(({ name }) => name === 'app'))
    await auth.addRole('app', { read: APP_PREFIXES, write: APP_PREFIXES });
  await addUser('app', 'app');
  log('enabled access control, with the users jobs and app');
}

/** Throws if the scaler's user lacks the role `admin`. Without this check, only the next change of size would fail. */
export async function checkAdmin(db: Db): Promise<void> {
  const { authEnabled, user, roles } = await db.whoami();
  if (authEnabled && user !== undefined && !roles.includes('admin'))
    throw new CommandFailure(`the scaler is not an admin: run flotilla user grant ${user} --role admin`);
}
