// Assembles the contents of the container image: `npm run image -- DIRECTORY`. `deploy/Dockerfile` copies the
// directory to the image root. A test starts a store from it, so the image is tested without a container
// engine.
//
//   usr/local/bin/node        the pinned Node binary
//   usr/local/bin/flotilla    the CLI, for `kubectl exec`
//   app/                      compiled code, runtime dependencies, and the manifests for `kubernetes init`
//   usr/share/licenses/       the licenses of Flotilla and Node; each dependency has its own in app/
import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { installNodePackage } from './pack/node-cache.ts';

const root = join(import.meta.dirname, '..');

function run(file: string, ...args: readonly string[]): void {
  execFileSync(file, args, { cwd: root, stdio: ['ignore', 2, 2] });
}

/** Compiles every package into its `dist` directory. */
function compile(): void {
  run(process.execPath, join('node_modules', 'typescript', 'bin', 'tsc'), '-b');
}

function copyLicenses(directory: string): void {
  cpSync(join(root, 'LICENSE'), join(directory, 'flotilla', 'LICENSE'));
  // The npm package `node` keeps only the binary of the package that it installs.
  const temporary = mkdtempSync(join(tmpdir(), 'flotilla-node-'));
  try {
    const node = installNodePackage(process.versions.node, temporary);
    cpSync(join(node, 'LICENSE'), join(directory, 'node', 'LICENSE'));
  } finally {
    rmSync(temporary, { recursive: true, force: true });
  }
}

export function buildImage(directory: string): void {
  const bin = join(directory, 'usr', 'local', 'bin');
  const app = join(directory, 'app');
  rmSync(app, { recursive: true, force: true });
  mkdirSync(bin, { recursive: true });
  compile();
  const { packageManager } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  // Copy workspace packages instead of linking them, because only this directory goes into the image.
  const options = ['--config.inject-workspace-packages=true', '--filter', '@flotilla/cli'];
  run('npx', '--yes', packageManager, ...options, 'deploy', '--prod', app);
  cpSync(join(root, 'deploy'), join(app, 'deploy'), { recursive: true });
  cpSync(process.execPath, join(bin, 'node'));
  cpSync(join(root, 'deploy', 'flotilla'), join(bin, 'flotilla'));
  copyLicenses(join(directory, 'usr', 'share', 'licenses'));
}

if (import.meta.main) {
  const [directory] = process.argv.slice(2);
  if (directory === undefined) throw new Error('Usage: npm run image -- DIRECTORY');
  buildImage(resolve(directory));
}
