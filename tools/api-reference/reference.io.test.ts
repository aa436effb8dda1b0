import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import * as client from '../../packages/client/src/index.ts';
import { generateReference, REFERENCE_DIRECTORY } from './generate.ts';

function pagesIn(directory: string): Record<string, string> {
  return Object.fromEntries(
    readdirSync(directory).map((name) => [name, readFileSync(join(directory, name), 'utf8')]),
  );
}

test('the API reference matches the source', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-reference-'));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  await generateReference(directory);
  expect(pagesIn(REFERENCE_DIRECTORY), 'Run `npm run docs`').toEqual(pagesIn(directory));
});

test('the table of errors has a complete row for every error class', () => {
  const page = readFileSync(join(REFERENCE_DIRECTORY, 'errors.md'), 'utf8');
  const rows = page.matchAll(/^\| `FLOTILLA_\w+` \| `(\w+)` \| `(?:never|backoff)` \| \S.* \|$/gm);
  const classes = Object.keys(client).filter((name) => name.endsWith('Error') && name !== 'FlotillaError');
  expect([...rows].map(([, name]) => name).sort()).toEqual(classes.sort());
});
