import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { hasCollectionFlag } from './v8-flag.ts';

test.each([
  ['14.6.202.34-node.20', true],
  ['14.8.178.1-node.1', false],
  ['15.0.1.1', false],
])('V8 %s has the flag: %s', (version, expected) => {
  expect(hasCollectionFlag(version)).toBe(expected);
});

test('this Node.js has the flag, and is known to have it', () => {
  const options = execFileSync(process.execPath, ['--v8-options'], { encoding: 'utf8' });
  expect(options).toContain('--external-memory-accounted-in-global-limit ');
  expect(hasCollectionFlag(process.versions.v8)).toBe(true);
});
