import { mkdtempDisposableSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { rereading } from './current-file.ts';
import { readTokens } from './token-files.ts';

test('a credential follows its file, except while that is empty, invalid or missing', () => {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'flotilla-'));
  const path = join(directory.path, 'token');
  expect(() => rereading(path, readTokens)).toThrow('ENOENT');
  writeFileSync(path, 'a'.repeat(32));
  const tokens = rereading(path, readTokens);
  const next = 'b'.repeat(32);
  for (const text of [next, '', 'short']) {
    writeFileSync(path, text);
    expect(tokens()).toEqual([next]);
  }
  rmSync(path);
  expect(tokens()).toEqual([next]);
});
