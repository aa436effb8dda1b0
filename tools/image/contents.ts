// Turns the package `flotilla` into the files that `deploy/Dockerfile` adds to its base image (tools/README.md#the-image).
// Nothing that is installed here runs, so any machine can assemble any architecture.
import { execFileSync } from 'node:child_process';
import { chmodSync, cpSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';

export interface LockedPackage {
  readonly version: string;
  readonly integrity?: string;
}

/** The packages to install, by architecture and name. */
export type ImagePackages = Readonly<Record<string, Readonly<Record<string, LockedPackage>>>>;

/** The file in the bundle that holds the `ImagePackages`. */
export const IMAGE_PACKAGES = 'image-packages.json';

/** Node's names for the architectures of the image. */
export const nodeArchitectures: Readonly<Record<string, string>> = { amd64: 'x64', arm64: 'arm64' };

/** The manual's procedures create these folders, which hold keys and data, beside the manifests. */
const PRIVATE_FOLDERS = ['secrets', 'safety-copy'];

function write(path: string, text: string): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text);
}

/** Every package is a direct dependency without platform conditions, so npm installs exactly these or fails. */
function install(packages: Readonly<Record<string, LockedPackage>>, app: string): void {
  const entries = Object.entries(packages);
  const dependencies = Object.fromEntries(entries.map(([name, { version }]) => [name, version]));
  const locked = Object.fromEntries(entries.map(([name, entry]) => [`node_modules/${name}`, entry]));
  const lockfile = join(app, 'package-lock.json');
  write(join(app, 'package.json'), JSON.stringify({ dependencies }));
  write(lockfile, JSON.stringify({ lockfileVersion: 3, packages: { '': { dependencies }, ...locked } }));
  const flags = ['--global=false', '--ignore-scripts', '--no-bin-links', '--no-audit', '--no-fund'];
  execFileSync('npm', ['ci', '--prefix', app, '--loglevel=error', ...flags], { stdio: ['ignore', 2, 2] });
  rmSync(lockfile);
  rmSync(join(app, 'node_modules', '.package-lock.json'), { force: true });
}

/** Lets a program that is mounted below /app import `@flotilla/client`. */
function exposeClient(app: string): void {
  const directory = join(app, 'node_modules', '@flotilla', 'client');
  write(join(directory, 'package.json'), JSON.stringify({ type: 'module', exports: './index.js' }));
  write(join(directory, 'index.js'), "export * from '../../../dist/client.js';\n");
}

export function assembleImage(packageDirectory: string, image: string, architecture: string): void {
  const bundle = join(packageDirectory, 'dist', 'bundle');
  const app = join(image, 'app');
  const bin = join(image, 'usr', 'local', 'bin');
  const licenses = join(image, 'usr', 'share', 'licenses');
  const packages: ImagePackages = JSON.parse(readFileSync(join(bundle, IMAGE_PACKAGES), 'utf8'));
  const { name, version } = JSON.parse(readFileSync(join(packageDirectory, 'package.json'), 'utf8'));

  rmSync(app, { recursive: true, force: true });
  install(packages[architecture] ?? {}, app);
  const node = join(app, 'node_modules', `node-linux-${nodeArchitectures[architecture]}`);
  mkdirSync(bin, { recursive: true });
  renameSync(join(node, 'bin', 'node'), join(bin, 'node'));
  cpSync(join(node, 'LICENSE'), join(licenses, 'node', 'LICENSE'));
  rmSync(node, { recursive: true });

  write(join(app, 'package.json'), JSON.stringify({ name, version, type: 'module' }));
  cpSync(join(bundle, 'esm'), join(app, 'dist'), { recursive: true });
  cpSync(join(bundle, 'static'), join(app, 'static'), { recursive: true });
  cpSync(join(packageDirectory, 'deploy'), join(app, 'deploy'), {
    recursive: true,
    filter: (path) => !PRIVATE_FOLDERS.includes(basename(path)),
  });
  exposeClient(app);
  cpSync(join(packageDirectory, 'deploy', 'flotilla'), join(bin, 'flotilla'));
  chmodSync(join(bin, 'flotilla'), 0o755);
  for (const file of [join(packageDirectory, 'LICENSE'), join(bundle, 'THIRD-PARTY-LICENSES.txt')])
    cpSync(file, join(licenses, 'flotilla', basename(file)));
}
