import { globSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import * as client from '../../packages/client/src/index.ts';
import { directoryOf, generateReference } from './generate.ts';
import { clientReference, raftReference, references } from './references.ts';

function pagesIn(directory: string): Record<string, string> {
  return Object.fromEntries(
    readdirSync(directory).map((name) => [name, readFileSync(join(directory, name), 'utf8')]),
  );
}

test.each(references)('the reference $title matches the source', async (reference) => {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-reference-'));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  await generateReference(reference, directory);
  expect(pagesIn(directoryOf(reference)), 'Run `npm run docs`').toEqual(pagesIn(directory));
});

test('the table of errors has a complete row for every error class', () => {
  const page = readFileSync(join(directoryOf(clientReference), 'errors.md'), 'utf8');
  const rows = page.matchAll(/^\| `FLOTILLA_\w+` \| `(\w+)` \| `(?:never|backoff)` \| \S.* \|$/gm);
  const classes = Object.keys(client).filter((name) => name.endsWith('Error') && name !== 'FlotillaError');
  expect([...rows].map(([, name]) => name).sort()).toEqual(classes.sort());
});

test('the reference of the library explains every error code in its source', () => {
  const page = readFileSync(join(directoryOf(raftReference), 'errors.md'), 'utf8');
  const codes = globSync(join(import.meta.dirname, '../../packages/library/src/**/*.ts')).flatMap(
    (file) => readFileSync(file, 'utf8').match(/(?<=')FLOTILLA_\w+/g) ?? [],
  );
  expect(codes).toContain('FLOTILLA_DIVERGED');
  expect(codes.filter((code) => !page.includes(`- \`${code}\`: `))).toEqual([]);
});
