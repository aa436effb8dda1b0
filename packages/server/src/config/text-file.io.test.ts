import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { readTextFile, resolveDataPath } from './texts.ts';

const directory = mkdtempSync(join(tmpdir(), 'flotilla-texts-'));
afterAll(() => rmSync(directory, { recursive: true }));

test('a file is read as UTF-8, unless its byte order mark names UTF-16', () => {
  const path = join(directory, 'token');
  const text = '\ufefftoken\r\n';
  for (const bytes of [
    Buffer.from(text.slice(1)),
    Buffer.from(text),
    Buffer.from(text, 'utf16le'),
    Buffer.from(text, 'utf16le').swap16(),
  ]) {
    writeFileSync(path, bytes);
    expect(readTextFile(path)).toBe('token\r\n');
  }
});

test.each([`\${HOME}`, '$HOME', '$(POD)', '%APPDATA%', '{{ dir }}'])(
  'a data path with %s must exist',
  (variable) => {
    const path = join(directory, variable, 'data');
    expect(() => resolveDataPath(path)).toThrow(`${variable} is not expanded`);
    mkdirSync(path, { recursive: true });
    expect(resolveDataPath(path)).toBe(path);
  },
);
