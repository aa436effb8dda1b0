import { cpSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { adapters, libraries } from '../../../tools/pack/packages.ts';
import { type Checkout, workingTree } from '../../support/process/checkout.ts';
import { temporaryDirectory } from '../../support/process/resources.ts';
import { saveFiles, unpackFiles } from '../recorded-files.ts';
import { releasedPackage } from '../released-package.ts';

/** The oldest release that can be installed as a package. */
export const DECLARATIONS_SINCE = '0.2.0';

/** The paths of sources or declarations, by the name of their entry point. */
export type EntryFiles = Readonly<Record<string, string>>;

export const currentEntries: EntryFiles = Object.fromEntries(
  Object.entries({ ...libraries, ...adapters }).map(([name, path]) => [name, join(workingTree.root, path)]),
);

/** Records the type declarations in the release's package. */
export function recordDeclarations(release: Checkout): void {
  const directory = temporaryDirectory();
  const built = join(releasedPackage(release.name), 'dist/bundle/cjs');
  cpSync(built, directory, { recursive: true, filter: (path) => path === built || path.endsWith('.d.cts') });
  saveFiles(release, 'declarations', directory);
}

/** Writes the recorded declarations to a temporary directory. `files` are relative to it. */
export function unpackDeclarations(release: string): {
  directory: string;
  files: string[];
  entries: EntryFiles;
} {
  const directory = temporaryDirectory();
  const files = unpackFiles(release, 'declarations', directory);
  // The declarations import the package's peers.
  symlinkSync(join(workingTree.root, 'packages/client/node_modules'), join(directory, 'node_modules'));
  const names = Object.keys(currentEntries).filter((name) => files.includes(`${name}.d.cts`));
  const entries = Object.fromEntries(names.map((name) => [name, join(directory, `${name}.d.cts`)]));
  return { directory, files, entries };
}
