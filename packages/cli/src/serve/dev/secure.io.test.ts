import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { Access } from '../../framework/globals.ts';
import { KeyDirectory } from '../../security/cert/key-directory.ts';
import { planDev } from './plan.ts';
import { securePlan } from './secure.ts';

test('new and existing certificates get each address of --host once', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-secure-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  for (const host of ['192.0.2.1', '0.0.0.0', '192.0.2.2', '192.0.2.2'])
    await securePlan(
      planDev({ directory, host, stores: 1, port: 7401, groups: 1, shards: 4 }),
      directory,
      {} as Access,
    );
  for (const name of ['s1', 'admin']) {
    const { subjectAltName } = new KeyDirectory(join(directory, 'certs')).read(name).certificate;
    expect(subjectAltName?.match(/(?<=IP Address:)[\d.]+/g)).toEqual(['127.0.0.1', '192.0.2.1', '192.0.2.2']);
  }
});
