import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { parseSecretPath } from './texts.ts';

test('a token passed as a path is rejected without being echoed', () => {
  for (const token of ['0123456789abcdef', 'AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBka/xwdHh8=']) {
    expect(() => parseSecretPath(token)).toThrow(
      /^there is no such file, and the name is hidden because it may be a token/,
    );
    expect(() => parseSecretPath(token)).not.toThrow(token);
  }
});

test('a plausible path or an existing file is accepted', () => {
  const before = process.cwd();
  const folder = mkdtempSync(join(tmpdir(), 'flotilla-texts-'));
  onTestFinished(() => {
    process.chdir(before);
    rmSync(folder, { recursive: true });
  });
  process.chdir(folder);
  writeFileSync('tokens-of-the-clients', '');
  for (const path of ['tokens', 'secrets/flotilla/tokens', 'flotilla-store-1.key', 'tokens-of-the-clients']) {
    expect(parseSecretPath(path)).toBe(path);
  }
});
