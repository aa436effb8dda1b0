import { type Db, PermissionDeniedError } from '@flotilla/client';
import { CheckFailure } from '../checkers/failure.ts';
import { type ApiCluster, pick, tokenOf } from './api-cluster.ts';
import type { Step } from './traffic.ts';

/** The user `app` owns `app/`. The user `guest` owns `guest/`, and at times has the role `shared`. */

const SECRET = 'app/secret';

type Attempt = (db: Db, key: string) => Promise<unknown>;

const attempts: readonly (readonly [string, Attempt])[] = [
  ['get', (db, key) => db.get(key)],
  ['put', (db, key) => db.put(key, 'guest')],
  ['delete', (db, key) => db.delete(key)],
  ['scan', (db, key) => db.scan({ prefix: key })[Symbol.asyncIterator]().next()],
  [
    'transaction',
    (db, key) =>
      db.atomic({ writes: ['guest/own', key].map((each) => ({ type: 'put', key: each, value: 'guest' })) }),
  ],
];

export async function addUsers({ admin: { auth } }: Db): Promise<void> {
  for (const name of ['app', 'guest', 'shared'])
    await auth.addRole(name, { read: [`${name}/`], write: [`${name}/`] });
  for (const [name, role] of Object.entries({ root: 'admin', app: 'app', guest: 'guest' }))
    await auth.addUser(name, { roles: [role], tokens: [tokenOf(name)] });
}

/** Enables access control, and returns a step in which the guest's calls must be denied exactly if it lacks the right. */
export async function guestCalls(cluster: ApiCluster, root: Db): Promise<Step> {
  await root.put(SECRET, 'kept');
  await root.admin.auth.enable();
  const guest = cluster.client('guest', 'guest').db;
  let hasRole = false;
  return async (traffic, random) => {
    // A store that is cut off may learn of a change late.
    if (!traffic.hasFaults && random.chance(0.3)) {
      const { auth } = root.admin;
      const grants = { roles: ['shared'] };
      await traffic.call('a role change', () =>
        hasRole ? auth.revokeUser('guest', grants) : auth.grantUser('guest', grants),
      );
      hasRole = !hasRole;
    }
    const key = pick(random, [SECRET, 'guest/key', ...(traffic.hasFaults ? [] : ['shared/key'])]);
    const [name, attempt] = pick(random, attempts);
    if (key === 'guest/key' || (key === 'shared/key' && hasRole)) {
      await traffic.call(`a ${name}`, () => attempt(guest, key));
    } else if (!(await traffic.call(`a denied ${name}`, () => isDenied(attempt(guest, key))))) {
      throw new CheckFailure('access control', `a ${name} of ${key} succeeded for a user without the right`);
    }
  };
}

/**
 * Checks that the protected key is unchanged. A call that failed with another error must not have been applied
 * either.
 */
export async function checkSecret(root: Db): Promise<void> {
  if ((await root.get(SECRET))?.text() !== 'kept')
    throw new CheckFailure('access control', `${SECRET} was changed by a user without the right`);
}

async function isDenied(call: Promise<unknown>): Promise<boolean> {
  try {
    await call;
    return false;
  } catch (error) {
    if (error instanceof PermissionDeniedError) return true;
    throw error;
  }
}
