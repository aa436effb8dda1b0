// Derives the manifests of the two installable packages from those of the workspace.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

type Versions = Readonly<Record<string, string>>;

export interface Manifest {
  readonly name: string;
  readonly version: string;
  readonly exports?: Readonly<Record<string, { readonly 'flotilla-source'?: string }>>;
  readonly files?: readonly string[];
  readonly dependencies?: Versions;
  readonly devDependencies?: Versions;
  readonly [field: string]: unknown;
}

export const root: string = join(import.meta.dirname, '..', '..');

export function readManifest(directory: string): Manifest {
  return JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8'));
}

/** Resolves a specifier such as `@flotilla/client/core` to its source file. */
export function workspaceSource(specifier: string): string {
  const [, name = '', ...subpath] = specifier.split('/');
  const directory = join(root, 'packages', name);
  const source = readManifest(directory).exports?.[['.', ...subpath].join('/')]?.['flotilla-source'];
  if (source === undefined) throw new Error(`${specifier} is not exported`);
  return join(directory, source);
}

/**
 * A git install uses the root manifest as it is, so the tarball only omits the fields for development.
 * `preferUnplugged` makes Yarn unpack the package: the Lua threads and the watchdog of a lock run without Yarn's loader,
 * and could not read its archive.
 */
export function flotillaManifest(): Manifest {
  const { scripts, devDependencies, packageManager, private: isPrivate, ...manifest } = readManifest(root);
  return manifest;
}

export function clientManifest(): Manifest {
  const { version, engines, exports = {}, peerDependencies, peerDependenciesMeta } = readManifest(root);
  const { name, description, license, type } = readManifest(join(root, 'packages', 'client'));
  const subpaths = ['keyv', 'level', 'otel'];
  return {
    name,
    version,
    description,
    license,
    type,
    engines,
    // For TypeScript's `node10` resolution, which ignores `exports`.
    types: './dist/bundle/cjs/client.d.cts',
    typesVersions: {
      '*': Object.fromEntries(subpaths.map((each) => [each, [`dist/bundle/cjs/${each}.d.cts`]])),
    },
    exports: {
      '.': exports['./client'] ?? {},
      ...Object.fromEntries(subpaths.map((each) => [`./${each}`, exports[`./${each}`] ?? {}])),
    },
    files: ['dist/bundle'],
    peerDependencies,
    peerDependenciesMeta,
  };
}
