import { createHash, X509Certificate } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { getCACertificates, setDefaultCACertificates } from 'node:tls';
import type { ObjectResult } from '@flotilla/ports';
import { afterAll, afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { openBackupStore } from '../../../packages/cli/src/recovery/destination/open-store.ts';
import { privateCertificate } from '../../../packages/cli/src/testing/private-certificate.ts';
import { S3Mock } from '../../../packages/cli/src/testing/s3-mock.ts';
import { ObjectStores } from '../../../packages/server/src/objects/object-stores.ts';
import { removeDirectories, temporaryDirectory } from '../../support/process/resources.ts';

const { ca, ...tls } = await privateCertificate();
const { ca: otherCa } = await privateCertificate();
const directory = temporaryDirectory();
const LATER = '2100-01-01T00:00:00Z';

let mock: S3Mock;
beforeEach(async () => {
  mock = new S3Mock(tls);
  for (const [name, value] of Object.entries(await mock.start())) vi.stubEnv(name, value);
});
afterEach(() => {
  mock.close();
  vi.unstubAllEnvs();
});
afterAll(removeDirectories);

function setFile(variable: string, contents: string | Uint8Array): void {
  const path = join(directory, variable);
  writeFileSync(path, contents);
  vi.stubEnv(variable, path);
}

const listBackups = async (): Promise<string[]> => (await openBackupStore('s3://bucket')).directories();
const listTier = (): Promise<ObjectResult<unknown>> =>
  new Promise((resolve) => new ObjectStores().open('s3://bucket').list('', '', resolve));

test.for<[string, string | Uint8Array]>([
  ['one certificate', ca],
  ['CRLF', ca.replaceAll('\n', '\r\n')],
  ['a byte order mark', `\uFEFF${ca}`],
  ['UTF-16', Buffer.from(`\uFEFF${ca}`, 'utf16le')],
  ['several certificates and comments', `# Zürich\n${otherCa}\nsubject=test\n${ca}`],
  ['no line break between certificates', otherCa.trim() + ca.trim()],
  ['indentation', ca.replace(/^/gm, '    ')],
  ['a trusted certificate', ca.replaceAll('CERTIFICATE', 'TRUSTED CERTIFICATE')],
])('backups and tiering trust a bundle with %s', async ([, contents]) => {
  setFile('AWS_CA_BUNDLE', contents);
  expect(await listBackups()).toEqual([]);
  expect(await listTier()).toMatchObject({ ok: true });
});

test.for<[string, string | Uint8Array]>([
  ['is empty', '\n'],
  ['is in DER form', new X509Certificate(ca).raw],
  ['has no certificate in PEM form', tls.key],
  ['has a corrupt certificate (2 of 2)', ca + otherCa.slice(0, 200)],
  ['has a corrupt certificate (1 of 2)', otherCa.replace(/\n.*\n/, '\n') + ca],
])('an untrusted certificate is explained by a bundle that %s', async ([problem, contents]) => {
  setFile('AWS_CA_BUNDLE', contents);
  const message = expect.stringContaining(`AWS_CA_BUNDLE: "${process.env.AWS_CA_BUNDLE}" ${problem}`);
  await expect(listBackups()).rejects.toMatchObject({ message });
  expect(await listTier()).toMatchObject({ ok: false, message });
});

test('an untrusted certificate is explained by a bundle that is absent or a directory', async () => {
  for (const path of [join(directory, 'absent'), directory]) {
    vi.stubEnv('AWS_CA_BUNDLE', path);
    await expect(listBackups()).rejects.toThrow(/AWS_CA_BUNDLE: .* cannot be read \(E/);
  }
});

test.for([otherCa, 'no certificate'])('the default CAs stay trusted beside bundle %#', async (contents) => {
  const defaults = getCACertificates();
  setDefaultCACertificates([ca]);
  onTestFinished(() => setDefaultCACertificates(defaults));
  setFile('AWS_CA_BUNDLE', contents);
  expect(await listBackups()).toEqual([]);
  expect(await listTier()).toMatchObject({ ok: true });
});

test('an upload that waits for "100 Continue" trusts the bundle', async () => {
  setFile('AWS_CA_BUNDLE', ca);
  const bytes = Buffer.alloc(3 * 2 ** 20, 1);
  await (await openBackupStore('s3://bucket')).write('backup/file', Readable.from([bytes]));
  const put = await new Promise((resolve) =>
    new ObjectStores().open('s3://bucket').put('object', bytes, resolve),
  );
  expect(put).toMatchObject({ ok: true });
  expect(mock.requests.filter(({ headers }) => headers.expect === '100-continue')).toHaveLength(2);
});

test('an untrusted certificate is reported with the variable, and without the flags of Node.js', async () => {
  vi.stubEnv('AWS_CA_BUNDLE', '');
  await expect(listBackups()).rejects.toThrow(/is not trusted \([^;]+\): set AWS_CA_BUNDLE to/);
  setFile('AWS_CA_BUNDLE', otherCa);
  const message = expect.stringMatching(/is not trusted \([^;]+\): add its root CA .* AWS_CA_BUNDLE names/);
  await expect(listBackups()).rejects.toMatchObject({ message });
  expect(await listTier()).toMatchObject({ message });
  expect(mock.requests).toEqual([]);
});

/** Lists the backups without a key in the environment, and checks that the key of the answer is used. */
async function expectKeyFrom(answer: string): Promise<void> {
  setFile('AWS_CA_BUNDLE', ca);
  for (const name of ['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY']) vi.stubEnv(name, undefined);
  mock.fault = ({ url = '' }, response) => !url.startsWith('/bucket') && Boolean(response.end(answer));
  await listBackups();
  expect(mock.requests.at(-1)?.headers.authorization).toContain('Credential=role/');
}

test('the request for the key of a web identity trusts the bundle', async () => {
  setFile('AWS_WEB_IDENTITY_TOKEN_FILE', 'token');
  vi.stubEnv('AWS_ROLE_ARN', 'arn:aws:iam::123456789012:role/test');
  const fields = `<AccessKeyId>role</AccessKeyId><SecretAccessKey>s</SecretAccessKey><Expiration>${LATER}</Expiration>`;
  await expectKeyFrom(
    `<Response><AssumeRoleWithWebIdentityResult><Credentials>${fields}</Credentials></AssumeRoleWithWebIdentityResult></Response>`,
  );
});

test('the request for the key of a single sign-on trusts the bundle', async () => {
  const [url, cache] = ['https://sso.test', join(directory, '.aws', 'sso', 'cache')];
  mkdirSync(cache, { recursive: true });
  const token = JSON.stringify({ accessToken: 'token', expiresAt: LATER });
  writeFileSync(join(cache, `${createHash('sha1').update(url).digest('hex')}.json`), token);
  vi.stubEnv('HOME', directory);
  setFile(
    'AWS_CONFIG_FILE',
    `[default]\nsso_start_url=${url}\nsso_region=us-east-1\nsso_account_id=1\nsso_role_name=test\n`,
  );
  const key = { accessKeyId: 'role', secretAccessKey: 's', sessionToken: 't', expiration: Date.parse(LATER) };
  await expectKeyFrom(JSON.stringify({ roleCredentials: key }));
});
