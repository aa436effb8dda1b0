import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { removeDirectories, temporaryDirectory } from '../support/process/resources.ts';
import { recordedReleases } from './releases.ts';
import { currentEntries, unpackDeclarations } from './signatures/declarations.ts';
import { newRequiredMembers } from './signatures/required-members.ts';

/** The last release that added required members. They cannot be withdrawn, and it has every type of earlier releases. */
const BASELINE = '0.5.0';

afterAll(removeDirectories);

test.each(recordedReleases(BASELINE))('no type of %s has gained a required member', (release) => {
  const advice =
    'Programs that fake or wrap these types would not compile. Make the member optional, or export a function';
  expect(newRequiredMembers(unpackDeclarations(release).entries, currentEntries), advice).toEqual([]);
});

test('the check finds toArray, which 0.5.0 added to scans', () => {
  const found = newRequiredMembers(unpackDeclarations('0.4.0').entries, unpackDeclarations('0.5.0').entries);
  expect(found).toEqual(
    expect.arrayContaining([
      'client.Db.scan().toArray',
      'client.Db.keys().toArray',
      'client.JsonView.scan().toArray',
    ]),
  );
});

/** Declarations of `X`, in which `...` marks the place of a new member. */
const places: Readonly<Record<string, string>> = {
  named: 'interface X { a: 1; ... }',
  generic: 'interface X<T> { map<U>(to: U): X<U[]>; a: T; ... }',
  nested: 'interface X { list?: readonly { a: 1; ... }[] }',
  indexed: 'type X = Record<string, { a: 1; ... }>',
  mapped: "type X = Omit<{ a: 1; b: 2; ... }, 'b'>",
  intersection: 'type X = { a: 1 } & { b: 2; ... }',
  alternative: "type X = { kind: 'a'; a: 1 } | { kind: 'b'; a: 1; ... }",
  result: 'declare function X(): Promise<{ a: 1; ... } | undefined>',
  resultOfMethod: 'declare class X { #p; m(): AsyncIterable<[string, { a: 1; ... }]> }',
  resultOfOverload: 'declare class X { m(a: 1): { a: 1; ... }; m(a: 2): void }',
  argumentOfCallback: 'declare function X(run: (context: { a: 1; ... }) => void): void',
};

test.each([
  ['', 'added: 1', Object.keys(places)],
  ['added?: 1', 'added: 1', Object.keys(places)],
  ['', 'added?: 1', []],
])('the check judges the change from "%s" to "%s" in every place', (before, now, expected) => {
  const libraryWith = (member: string): { library: string } => {
    const library = join(temporaryDirectory(), 'library.d.cts');
    const lines = Object.entries({ ...places, ofClass: 'declare class X { #p; ... }' }).map(
      ([name, text]) => `export ${text.replaceAll('X', name).replace('...', member)}`,
    );
    writeFileSync(library, lines.join('\n'));
    return { library };
  };
  const found = newRequiredMembers(libraryWith(before), libraryWith(now));
  expect(found.map((path) => /^library\.(\w+).*\.added$/.exec(path)?.[1]).sort()).toEqual(
    expected.toSorted(),
  );
});
