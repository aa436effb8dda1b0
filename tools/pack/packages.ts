// Builds the two installable packages, `flotilla` and `@flotilla/client` (tools/README.md#the-packages).
import { execFileSync } from 'node:child_process';
import { cpSync, globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { linkReferences } from '../api-reference/links.ts';
import { IMAGE_PACKAGES } from '../image/contents.ts';
import { imagePackages } from '../image/locked-packages.ts';
import { type Entries, writeBundle } from './bundle.ts';
import { thirdPartyLicenses } from './licenses.ts';
import { clientManifest, flotillaManifest, type Manifest, readManifest, root } from './manifests.ts';

const client = 'packages/client/src/index.ts';
const otel = 'packages/client/src/otel.ts';
const raft = 'packages/library/src/index.ts';
const testkit = 'packages/testkit/src/index.ts';

/** The sources of the libraries of the package `flotilla`, by the name of their entry point. */
export const libraries: Entries = { client, otel, raft, testkit };

/** Both packages have these entry points too. */
export const adapters: Entries = {
  keyv: 'packages/client/src/adapters/keyv.ts',
  level: 'packages/client/src/adapters/level.ts',
};

/** Apart from the first, these keep the names of their sources, by which the code finds them. */
const programs = {
  'assemble-image': 'tools/image/assemble.ts',
  main: 'packages/cli/src/main.ts',
  'lock-watchdog': 'packages/cli/src/data/lock/lock-watchdog.ts',
  'state-worker': 'packages/storage/src/lsm/jobs/state-worker.ts',
  'read-worker': 'packages/storage/src/lsm/prefetch/read-worker.ts',
  'script-worker': 'packages/gateway/src/scripts/script-worker.ts',
  'body-worker': 'packages/gateway/src/http/bodies/body-worker.ts',
  'sim-main': 'packages/testkit/src/sim-main.ts',
  'sim-worker': 'packages/testkit/src/sim-worker.ts',
};

export async function bundleFlotilla(packageDirectory: string, { isEsmOnly = false } = {}): Promise<void> {
  const directory = join(packageDirectory, 'dist', 'bundle');
  rmSync(directory, { recursive: true, force: true });
  const dependencies = Object.keys(flotillaManifest().dependencies ?? {});
  const files = await writeBundle({ directory, libraries, adapters, programs, dependencies, isEsmOnly });
  writeFileSync(join(directory, 'THIRD-PARTY-LICENSES.txt'), thirdPartyLicenses(files));
  writeFileSync(join(directory, IMAGE_PACKAGES), `${JSON.stringify(imagePackages(), undefined, 2)}\n`);
  // The Lua runtime looks for these files beside the module that contains it.
  const lua = join(root, 'packages', 'gateway', 'node_modules', 'lua-redis-wasm', 'dist');
  for (const file of ['redis_lua.mjs', 'redis_lua.wasm'])
    cpSync(join(lua, file), join(directory, 'esm', file));
  cpSync(join(root, 'packages', 'console', 'static'), join(directory, 'static'), {
    recursive: true,
    filter: (path) => !path.endsWith('tsconfig.json'),
  });
}

function writeManifest(manifest: Manifest, packageDirectory: string): void {
  writeFileSync(join(packageDirectory, 'package.json'), `${JSON.stringify(manifest, undefined, 2)}\n`);
}

function writeDocuments(manifest: Manifest, readme: string, packageDirectory: string): void {
  writeManifest(manifest, packageDirectory);
  cpSync(join(root, readme), join(packageDirectory, 'README.md'));
  const documents = (manifest.files ?? []).filter((pattern) => pattern !== 'dist/bundle');
  for (const path of globSync(['LICENSE', ...documents], { cwd: root })) {
    cpSync(join(root, path), join(packageDirectory, path), { recursive: true });
  }
}

export async function writeFlotillaPackage(
  packageDirectory: string,
  { isEsmOnly = false } = {},
): Promise<void> {
  await bundleFlotilla(packageDirectory, { isEsmOnly });
  writeDocuments(flotillaManifest(), 'README.md', packageDirectory);
}

export async function writeReferences(packageDirectory: string): Promise<void> {
  // TypeDoc loads a compiler, which the callers that only bundle do not need.
  const { generateReferences } = await import('../api-reference/generate.ts');
  await generateReferences(packageDirectory);
}

/** The image has no manual, so only the tarball needs the API references. */
async function writePackageWithReferences(packageDirectory: string): Promise<void> {
  await writeFlotillaPackage(packageDirectory);
  await writeReferences(packageDirectory);
  for (const path of globSync('**/*.md', { cwd: packageDirectory })) {
    const file = join(packageDirectory, path);
    writeFileSync(file, linkReferences(readFileSync(file, 'utf8')));
  }
}

async function writeClientPackage(packageDirectory: string): Promise<void> {
  const directory = join(packageDirectory, 'dist', 'bundle');
  const files = await writeBundle({
    directory,
    libraries: { client, otel },
    adapters,
    programs: {},
    dependencies: [],
  });
  writeFileSync(join(directory, 'THIRD-PARTY-LICENSES.txt'), thirdPartyLicenses(files));
  writeDocuments(clientManifest(), 'tools/pack/client-readme.md', packageDirectory);
}

async function writeTarball(
  writePackage: (packageDirectory: string) => Promise<void>,
  destination: string,
  repository: string | undefined,
): Promise<void> {
  const cwd = mkdtempSync(join(tmpdir(), 'flotilla-pack-'));
  try {
    await writePackage(cwd);
    if (repository !== undefined)
      writeManifest({ ...readManifest(cwd), repository: { type: 'git', url: `git+${repository}.git` } }, cwd);
    execFileSync('npm', ['pack', '--loglevel=error', '--pack-destination', destination], { cwd });
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
}

export interface Tarballs {
  readonly flotilla: string;
  readonly client: string;
}

/** The paths at which `npm pack` writes the packages. */
export function tarballsIn(directory: string): Tarballs {
  const pathOf = ({ name, version }: Manifest): string =>
    join(directory, `${name.replace('@', '').replace('/', '-')}-${version}.tgz`);
  return { flotilla: pathOf(flotillaManifest()), client: pathOf(clientManifest()) };
}

/** `repository` is the web address of the source repository, which npm compares with the provenance of a package. */
export async function writeTarballs(destination: string, repository?: string): Promise<Tarballs> {
  mkdirSync(destination, { recursive: true });
  await writeTarball(writePackageWithReferences, destination, repository);
  await writeTarball(writeClientPackage, destination, repository);
  return tarballsIn(destination);
}
