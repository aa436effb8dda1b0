import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { removeDirectories, temporaryDirectory } from '../support/process/resources.ts';
import { recordedReleases } from './releases.ts';
import { incompatibleSignatures } from './signatures/check.ts';
import { currentEntries, DECLARATIONS_SINCE, unpackDeclarations } from './signatures/declarations.ts';
import { readSurface } from './surface/surface.ts';

afterAll(removeDirectories);

test.each(recordedReleases(DECLARATIONS_SINCE))(
  'the installed libraries accept every signature of %s',
  (release) => {
    const { directory, files, entries } = unpackDeclarations(release);
    const published = [...readSurface(release, 'packages').keys()].flatMap(
      (item) => /^entry point flotilla\/(\w+)$/.exec(item)?.[1] ?? [],
    );
    expect(Object.keys(entries).sort()).toEqual(published);
    expect(published).toEqual(expect.arrayContaining(['client', 'testkit']));
    expect(incompatibleSignatures(directory, files, currentEntries).join('\n\n')).toBe('');
  },
);

/** A released declaration of `X` and its current form. */
type Change = readonly [released: string, current: string];

const compatible: Readonly<Record<string, Change>> = {
  optionalParameter: ['declare function X(a: string): void', 'declare function X(a: string, b?: 1): void'],
  widerParameter: [
    'declare class X { #p; m(a: string): void }',
    'declare class X { #p; m(a: string | 1): void }',
  ],
  newMethod: ['declare class X { m(other: X): void }', 'declare class X { m(other: X): void; n(): void }'],
  newAlternative: ["type X = 'a' | 'b'", "type X = 'a' | 'b' | 'c'"],
  newGenericAlternative: ['type X<T> = T | 1', 'type X<T> = T | 1 | 2'],
  newResultField: ['declare function X(): { a: 1 }', 'declare function X(): { a: 1; b: 2 }'],
};
const breaking: Readonly<Record<string, Change>> = {
  requiredParameter: ['declare function X(a: string): void', 'declare function X(a: string, b: 1): void'],
  swappedParameters: [
    'declare function X(a: string, b: 1): void',
    'declare function X(b: 1, a: string): void',
  ],
  narrowerMethod: ['declare class X { m(a: string | 1): void }', 'declare class X { m(a: string): void }'],
  narrowerConstructor: [
    'declare class X { constructor(a: string | 1) }',
    'declare class X { constructor(a: 1) }',
  ],
  lostOverload: ['declare class X { m(a: 1): 1; m(a: 2): 2 }', 'declare class X { m(a: 1): 1 }'],
  requiredOption: ['declare function X(o: { a?: 1 }): void', 'declare function X(o: { a: 1 }): void'],
  widerResult: ['declare function X(): Promise<1>', 'declare function X(): Promise<1 | undefined>'],
  narrowerMethodOfResult: [
    'declare function X(): { m(a: 1 | 2): void }',
    'declare function X(): { m(a: 1): void }',
  ],
  lostGenericAlternative: ['type X<T> = T | 1', 'type X<T> = T[] | 1'],
  lostAlternative: ["type X = 'a' | 'b' | 'c'", "type X = 'a' | 'b'"],
};

test('the check reports breaking changes, and no others', () => {
  const directory = temporaryDirectory();
  const changes = Object.entries({ ...compatible, ...breaking });
  const write = (file: string, side: 0 | 1): string => {
    const lines = changes.map(([name, change]) => `export ${change[side].replaceAll('X', name)}`);
    writeFileSync(join(directory, file), lines.join('\n'));
    return join(directory, file);
  };
  write('library.d.cts', 0);
  const problems = incompatibleSignatures(directory, ['library.d.cts'], { library: write('current.mts', 1) });
  const names = problems.map((problem) => /library\.(\w+)/.exec(problem)?.[1] ?? problem);
  expect([...new Set(names)]).toEqual(Object.keys(breaking));
});
