import {
  type AuthChange,
  applyConfigDelta,
  authLimits,
  type ClusterConfig,
  decodeAuthPolicy,
  diffConfig,
  type UserFields,
} from '@flotilla/wire';
import { expect, test } from 'vitest';
import { parseControllerCommand } from '../commands/command.ts';
import { changedConfig } from '../commands/decision.ts';
import { EMPTY_CONFIG } from '../controller-group.ts';
import { changeAuth } from './change-auth.ts';

const user = (name: string, fields: Partial<UserFields> = {}): UserFields => ({
  name,
  roles: [],
  certificates: [],
  tokens: [],
  ...fields,
});
const role = (name: string, ...read: string[]) => ({ name, read, write: [] });
const policyOf = ({ extensions }: ClusterConfig) => decodeAuthPolicy(extensions?.auth);

function after(start: ClusterConfig, ...changes: AuthChange[]): ClusterConfig {
  return changes.reduce((config, change) => {
    const decision = changeAuth(config, change);
    if (decision.kind !== 'changed') throw new Error(decision.message);
    return changedConfig(config, decision, { author: '', atMs: 0 });
  }, start);
}

const enabled = after(
  EMPTY_CONFIG,
  { action: 'addRole', role: role('app', '61') },
  { action: 'addUser', user: user('root', { roles: ['admin', 'app'], certificates: ['root'] }) },
  { action: 'addUser', user: user('spare', { roles: ['admin'] }) },
  { action: 'enable' },
);

test.each<[string, AuthChange]>([
  ['last-admin', { action: 'removeUser', name: 'root' }],
  ['last-admin', { action: 'revokeUser', user: user('root', { roles: ['admin'] }) }],
  ['last-admin', { action: 'revokeUser', user: user('root', { certificates: ['root'] }) }],
  ['role-exists', { action: 'removeRole', name: 'admin' }],
  ['role-exists', { action: 'addRole', role: role('monitor', '') }],
  ['role-exists', { action: 'addRole', role: role('app') }],
  ['role-in-use', { action: 'removeRole', name: 'app' }],
  ['user-exists', { action: 'addUser', user: user('root') }],
  ['unknown-user', { action: 'removeUser', name: 'toor' }],
  ['unknown-role', { action: 'addUser', user: user('web', { roles: ['ap'] }) }],
  ['credential-in-use', { action: 'addUser', user: user('web', { certificates: ['root'] }) }],
  ['not-granted', { action: 'revokeRole', role: role('app', '6162') }],
])('refuses with %s: %j', (code, change) => {
  expect(changeAuth(enabled, change)).toMatchObject({ kind: 'refused', code });
});

test('an admin can be removed once another has a credential, and its ID is not reused', () => {
  const config = after(
    enabled,
    { action: 'grantUser', user: user('spare', { certificates: ['spare'] }) },
    { action: 'removeUser', name: 'root' },
    { action: 'addUser', user: user('root') },
  );
  expect(policyOf(config).users.map(({ id }) => id)).toEqual([2, 3]);
});

test('a list grows up to its limit, and a repeated grant changes nothing', () => {
  const prefixes = Array.from({ length: authLimits.listItems - 1 }, (_, at) => `${at}`.padStart(4, '0'));
  const full = after(enabled, { action: 'grantRole', role: role('app', ...prefixes) });
  expect(changeAuth(full, { action: 'grantRole', role: role('app', '61') }).kind).toBe('unchanged');
  expect(changeAuth(full, { action: 'grantRole', role: role('app', '62') })).toMatchObject({
    code: 'limit-reached',
  });
});

test('an import keeps existing users of the same name', () => {
  const root = user('root', { roles: ['admin'], certificates: ['new'] });
  const config = after(
    EMPTY_CONFIG,
    { action: 'addUser', user: root },
    { action: 'import', policy: enabled.extensions?.auth as string },
  );
  expect(policyOf(config)).toMatchObject({
    enabled: true,
    users: [root, { name: 'spare' }],
    roles: [{ name: 'app' }],
  });
});

test('a delta omits unchanged users and roles, and applying it keeps them', () => {
  const next = { ...enabled, number: enabled.number + 1 };
  const delta = diffConfig(enabled, next);
  expect(delta.extensions).toBeUndefined();
  expect(applyConfigDelta(enabled, delta)).toEqual(next);
});

test('format 1 does not have the command', () => {
  expect(() => parseControllerCommand({ kind: 'changeAuth', change: { action: 'enable' } }, 1)).toThrow(
    'command.kind',
  );
});

test('an import keeps valid rate limits from format 4 on, and otherwise ignores the field', () => {
  const imported = (format: number, limits: unknown) => {
    const policy = JSON.stringify({
      enabled: false,
      lastUserId: 1,
      roles: [],
      users: [{ ...user('web'), id: 1, limits }],
    });
    return policyOf(after({ ...EMPTY_CONFIG, format }, { action: 'import', policy })).users[0]?.limits;
  };
  const limits = { operationsPerSecond: 5, bytesPerSecond: 0 };
  expect([imported(4, limits), imported(3, limits), imported(3, 'none')]).toEqual([
    limits,
    undefined,
    undefined,
  ]);
});
