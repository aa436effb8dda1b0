import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Db } from '@flotilla/client';
import { expect, onTestFinished, test } from 'vitest';
import { createTokenFile } from '../../../framework/token-files.ts';
import { checkAdmin, secureNewCluster } from './access.ts';

const named = (...names: string[]) => names.map((name) => ({ name }));

test.each([
  ['a new cluster', [], [], [], ['user jobs', 'enable', 'role app', 'user app']],
  ['an interrupted setup', [], named('jobs'), named('app'), ['enable', 'user app']],
  ['a cluster in use', [{}], [], [], []],
])('the changes of access control in %s', async (_, groups, users, roles, expected) => {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const files = { jobs: join(directory, 'jobs'), app: join(directory, 'app') };
  for (const file of Object.values(files)) createTokenFile(file);
  const changes: string[] = [];
  const auth = {
    list: () => ({ users, roles }),
    addUser: (name: string) => changes.push(`user ${name}`),
    addRole: (name: string) => changes.push(`role ${name}`),
    enable: () => changes.push('enable'),
  };
  await secureNewCluster({ admin: { auth, config: () => ({ groups }) } } as unknown as Db, files, () => {});
  expect(changes).toEqual(expected);
});

test('the scaler needs the role admin once access control is enabled', async () => {
  const check = (authEnabled: boolean, role: string): Promise<void> =>
    checkAdmin({ whoami: () => ({ authEnabled, user: 'jobs', roles: [role] }) } as unknown as Db);
  await check(false, 'monitor');
  await check(true, 'admin');
  await expect(check(true, 'monitor')).rejects.toThrow('user grant jobs --role admin');
});
