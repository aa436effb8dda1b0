import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { loadConfig } from './load.ts';
import { resolveDataPath, resolvePath } from './paths.ts';

beforeEach(() => void vi.stubEnv('HOME', '/home/ada'));
afterEach(() => void vi.unstubAllEnvs());

test('only a leading ~ is the home directory', () => {
  const paths = ['~', '~/a', '~a', 'a/~', './~', '/a'].map(resolvePath);
  expect(paths).toEqual(['/home/ada', '/home/ada/a', '~a', 'a/~', './~', '/a']);
});

test("a relative path starts at the caller's directory", () => {
  vi.stubEnv('FLOTILLA_CALLER_DIRECTORY', '/srv/app');
  const paths = ['a', '../a', '/a', '~/a'].map(resolvePath);
  expect(paths).toEqual(['/srv/app/a', '/srv/a', '/a', '/home/ada/a']);
});

test('~ is expanded in flags, variables and the config file', () => {
  const { config } = loadConfig({
    flags: { id: 's1', tlsCa: '~/ca.pem' },
    environment: { FLOTILLA_TLS_CERT: '~/s1.pem' },
    file: { path: 's1.yaml', text: 'data: ~/s1\ntls-key: ~/s1.key\n' },
  });
  expect(config).toMatchObject({
    data: '/home/ada/s1',
    tlsCa: '/home/ada/ca.pem',
    tlsCert: '/home/ada/s1.pem',
    tlsKey: '/home/ada/s1.key',
  });
});

test.each([
  ['"/volume"', 'includes quotes'],
  ["'/volume'/s1", 'includes quotes'],
  ['volume\r', 'contains a carriage return'],
  ['volume\r/s1', 'contains a carriage return'],
  ['volume\n', 'contains a line break'],
  ['volume ', 'begins or ends with whitespace'],
  [' /volume', 'begins or ends with whitespace'],
  ['volume #2TB', 'includes a comment'],
  ['volume ; ssd', 'includes a comment'],
  ['volume # the disk', 'includes a comment'],
])('the path %j is refused unless it exists', (text, cause) => {
  const folder = mkdtempSync(join(tmpdir(), 'flotilla-paths-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  vi.stubEnv('FLOTILLA_CALLER_DIRECTORY', folder);
  const sources = { flags: { id: 's1' }, environment: { FLOTILLA_DATA: text }, file: undefined };
  expect(() => loadConfig(sources)).toThrow(`FLOTILLA_DATA: the path ${JSON.stringify(text)} ${cause}`);
  mkdirSync(join(folder, text), { recursive: true });
  expect(loadConfig(sources).config.data).toBe(join(folder, text));
});

test.each(['/my data/s1', "/ada's/s1", '/c#/s1', '/disk #2/s1'])('the path %j is no mistake', (text) => {
  expect(resolveDataPath(text)).toBe(text);
});

test('data stored under a literal ~ stays in use', () => {
  const before = process.cwd();
  const folder = mkdtempSync(join(tmpdir(), 'flotilla-paths-'));
  onTestFinished(() => {
    process.chdir(before);
    rmSync(folder, { recursive: true });
  });
  process.chdir(folder);
  mkdirSync('~/s1', { recursive: true });
  expect(resolveDataPath('~/s1')).toBe('/home/ada/s1');
  writeFileSync('~/s1/identity.json', '{}');
  expect(resolveDataPath('~/s1')).toBe('~/s1');
});
