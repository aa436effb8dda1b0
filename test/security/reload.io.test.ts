import { mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { checkHandshake, expiryProblems } from '@flotilla/server/endpoint';
import { expect, onTestFinished, test } from 'vitest';
import { WatchedFiles } from '../../packages/server/src/access/watched-files.ts';
import { Authority, type CertificateOptions } from './certificates.ts';

const root = await Authority.make();
const intermediate = await Authority.make('intermediate', 365, root);

/** Watches the files of a store, and returns a function that replaces them and reports the result. */
async function watching(first: CertificateOptions) {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-reload-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const paths = ['cert', 'key', 'ca'].map((name) => join(directory, name));
  async function write(options: CertificateOptions, authority: Authority): Promise<string> {
    const { cert, key } = await authority.issue(['flotilla://c1/store/s1'], options);
    for (const [at, text] of [cert, key, authority.ca].entries()) {
      writeFileSync(`${paths[at]}.new`, text);
      renameSync(`${paths[at]}.new`, paths[at] as string);
    }
    return cert;
  }
  await write(first, root);
  const files = new WatchedFiles({
    paths,
    make: ([cert, key, ca]) => ({ cert, key, ca }),
    check: checkHandshake,
  });
  return async (options: CertificateOptions, authority = root): Promise<string> => {
    const cert = await write(options, authority);
    const result = await files.reload();
    expect(files.value.cert === cert).toBe(result === 'changed');
    expect(files.regression).toBe(result instanceof Error ? result.message : undefined);
    return String(result);
  };
}

test('a working certificate is not replaced by one that peers would reject', async () => {
  const replace = await watching({});
  expect(await replace({ usage: 'serverAuth' })).toContain('TLS client (INVALID_PURPOSE)');
  expect(await replace({ usage: 'clientAuth' })).toContain('TLS server (INVALID_PURPOSE)');
  expect(await replace({ days: -1 })).toContain('CERT_HAS_EXPIRED');
  expect(await replace({}, intermediate)).toContain('UNABLE_TO_GET_ISSUER_CERT');
  expect(await replace({})).toBe('changed');
});

test('a certificate with one usage can be renewed with the same usage', async () => {
  const replace = await watching({ usage: 'serverAuth' });
  expect(await replace({ usage: 'clientAuth' })).toContain('INVALID_PURPOSE');
  expect(await replace({ usage: 'serverAuth' })).toBe('changed');
});

test.each([
  [365, 14.1, []],
  [365, 14, ['warning']],
  [365, -1, ['warning']],
  [1, 0.3, ['advice']],
  [1, 0.2, ['warning']],
])('a certificate for %d days with %d left is reported as %j', (days, left, severities) => {
  const period = { startsAtMs: (left - days) * 86_400_000, expiresAtMs: left * 86_400_000 };
  const problems = expiryProblems(
    'store s1',
    [{ path: 's1.crt', subject: 'CN=s1', isCa: false, ...period }],
    0,
  );
  expect(problems.map(({ severity }) => severity)).toEqual(severities);
});
