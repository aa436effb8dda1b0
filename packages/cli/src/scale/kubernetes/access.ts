import type { Db } from '@flotilla/client';
import { readTokens } from '../../auth/token-files.ts';
import { CommandFailure } from '../../failure.ts';

/** The scaler's part in access control (decision 177). */

/** The second is that of `components/gateway-prefix`. */
const APP_PREFIXES = ['app/', 'redis/'];

export interface TokenFiles {
  /** The scaler's own. */
  readonly jobs: string;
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
  // Until every store has confirmed this, any user's token would have all rights.
  await auth.enable();
  if (!roles.some(({ name }) => name === 'app'))
    await auth.addRole('app', { read: APP_PREFIXES, write: APP_PREFIXES });
  await addUser('app', 'app');
  log('enabled access control, with the users jobs and app');
}

/** Any user can read the config, so a missing role would otherwise show only at the next change of size. */
export async function checkAdmin(db: Db): Promise<void> {
  const { authEnabled, user, roles } = await db.whoami();
  if (authEnabled && user !== undefined && !roles.includes('admin'))
    throw new CommandFailure(`the scaler is not an admin: run flotilla user grant ${user} --role admin`);
}
