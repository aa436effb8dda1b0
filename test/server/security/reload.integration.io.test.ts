import { mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { must } from '@flotilla/base';
import { checkHandshake, expiryProblems } from '@flotilla/server/endpoint';
import { expect, onTestFinished, test } from 'vitest';
import { tokenFiles } from '../../../packages/server/src/access/secrets.ts';
import { type SecretFiles, WatchedFiles } from '../../../packages/server/src/access/watched-files.ts';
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
    expect(await files.reload()).toBe('same');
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

/** Watches one file, and returns a function that writes it and reports the result of each of two reads. */
function watchingFile<T>(first: string, filesOf: (path: string) => SecretFiles<T>) {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-reload-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const path = join(directory, 'file');
  const write = (text: string): void => {
    writeFileSync(`${path}.new`, text);
    renameSync(`${path}.new`, path);
  };
  write(first);
  const files = new WatchedFiles(filesOf(path));
  const replace = async (text: string): Promise<string> => {
    write(text);
    await files.reload();
    return String(await files.reload());
  };
  return { path, files, write, replace };
}

const [one, two] = ['the-first-token-of-this-cluster', 'the-second-token-of-this-cluster'];
const watchingTokens = (text: string) =>
  watchingFile(text, (tokenFile) => must(tokenFiles({ tokenFile }), 'a file'));

test('a token file applies once two reads in a row have found the same contents', async () => {
  const { files, write } = watchingTokens(`${one}\n${two}\n`);
  for (const text of [`${one}\n`, `${two}\n`, `${one}\n`]) {
    write(text);
    expect(await files.reload()).toBe('same');
    expect([files.value.has(one), files.value.has(two)]).toEqual([true, true]);
  }
  // An agent may write the same contents more often than they are read.
  write(`${one}\n`);
  expect(await files.reload()).toBe('changed');
  expect([files.value.has(one), files.value.has(two)]).toEqual([true, false]);
});

test('a token file that is missing, empty or cut within a line removes no token', async () => {
  const whole = `${one}\r\n# next\r\n${two}\r\n`;
  const { path, files, replace } = watchingTokens(whole);
  for (let length = 0; length < whole.length; length++) {
    const cut = whole.slice(0, length);
    if (length > 0 && (/[\r\n]/.test(whole[length] as string) || cut.endsWith('\n') || cut.endsWith('\r')))
      continue;
    expect(await replace(cut), cut).toMatch(/holds 0 tokens|not a valid token|ends within a line/);
  }
  rmSync(path);
  expect(await files.reload()).toBeInstanceOf(Error);
  expect([files.value.has(one), files.value.has(two)]).toEqual([true, true]);
  expect(await replace(two)).toBe('changed');
  expect(await replace(`${two.slice(0, -1)}\n`)).toBe('changed');
});

test('a token file that is cut within a new token removes no token', async () => {
  const added = 'a-new-token-for-the-same-cluster';
  const { files, replace } = watchingTokens(`${one}\n${two}\n`);
  for (let length = 16; length < two.length; length++)
    expect(await replace(`${one}\n${added.slice(0, length)}`)).toContain('end the line with a line break');
  expect([files.value.has(one), files.value.has(two)]).toEqual([true, true]);
  // Without a final line break, a file can add any token, and replace one by a token of the same length.
  expect(await replace(`${one}\n${two}\na-short-new-token`)).toBe('changed');
  expect(await replace(added)).toBe('changed');
  expect(await replace('a-short-new-token')).toContain('end the line with a line break');
  expect(await replace('a-short-new-token\n')).toBe('changed');
});

test('a CA file whose end is filled with zeros removes no CA', async () => {
  const whole = `${root.ca}\n${intermediate.ca}\n`;
  const { replace } = watchingFile(whole, (path) => ({ paths: [path], make: ([text]) => text }));
  expect(await replace(`${root.ca}\n`.padEnd(whole.length, '\0'))).toContain('NUL bytes: write it again');
});

test('a refusal is kept from the second reload until the file is corrected', async () => {
  const { path, files, replace } = watchingTokens(`${one}\n${two}\n`);
  rmSync(path);
  await files.reload();
  expect(files.refusal).toBeUndefined();
  await files.reload();
  expect([files.refusal, files.regression]).toEqual([expect.stringContaining('no such file'), undefined]);
  await replace(`${one}\n${two.slice(0, 20)}`);
  expect(files.refusal).toContain('ends within a line');
  expect(files.regression).toBe(files.refusal);
  await replace('short\n');
  expect([files.refusal, files.regression]).toEqual([
    expect.stringContaining('not a valid token'),
    undefined,
  ]);
  expect(await replace(`${two}\n`)).toBe('changed');
  expect([files.refusal, files.regression]).toEqual([undefined, undefined]);
});

test('a CA file that is cut within a certificate removes no CA', async () => {
  const whole = `${root.ca}\n${intermediate.ca}`;
  const { replace } = watchingFile(whole, (path) => ({ paths: [path], make: ([text]) => text }));
  for (let length = root.ca.length + 2; length < whole.length; length += 3)
    expect(await replace(whole.slice(0, length))).toContain('the file ends within');
  expect(await replace(root.ca)).toBe('changed');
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
