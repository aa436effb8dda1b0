import { posix } from 'node:path';
import type { SourceFile } from './syntax.ts';
import type { Violation } from './violation.ts';

interface Dependency {
  readonly from: string;
  readonly to: string;
  readonly file: string;
  readonly line: number;
}

/** Returns the entries, in the deepest common folder, that contain the two files. */
function siblingsOf(first: string, second: string): { from: string; to: string } {
  const [from, to] = [first.split('/'), second.split('/')];
  const depth = 1 + from.findIndex((name, at) => name !== to[at]);
  return { from: from.slice(0, depth).join('/'), to: to.slice(0, depth).join('/') };
}

/** Finds folders that depend on each other, or on a file beside them that depends on them. Imports of types count too. */
export function checkFolderCycles(files: readonly SourceFile[]): readonly Violation[] {
  const paths = new Set(files.map(({ path }) => path));
  const dependencies: Dependency[] = files.flatMap((file) =>
    file.imports.flatMap(({ specifier, line }) => {
      const target = specifier.startsWith('.') ? posix.join(file.path, '..', specifier) : '';
      return paths.has(target) ? [{ ...siblingsOf(file.path, target), file: file.path, line }] : [];
    }),
  );
  const direct = Map.groupBy(dependencies, ({ from }) => from);
  const reaches = (start: string, goal: string): boolean => {
    const found = new Set([start]);
    for (const entry of found) for (const { to } of direct.get(entry) ?? []) found.add(to);
    return found.has(goal);
  };
  return dependencies
    .filter(({ from, to }) => !(paths.has(from) && paths.has(to)) && reaches(to, from))
    .map(({ from, to, file, line }) => ({
      file,
      line,
      rule: `${from} and ${to} depend on each other`,
      advice: 'Move what both need to a folder that imports neither',
    }));
}
