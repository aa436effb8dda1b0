import { execFileSync } from 'node:child_process';
import { existsSync, globSync, mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../support/process/running.ts';
import { describeRelease, installRelease } from './releases.ts';

const CACHE = join(root, 'node_modules/.cache/flotilla/releases');

/**
 * Returns the directory of the package `flotilla` as npm installs it from a release's tarball. Its bundle can behave
 * differently from the release's sources. The first call builds the tarball from Git history; later calls use a cache.
 */
export function releasedPackage(release: string): string {
  const project = join(CACHE, describeRelease(release).commit);
  if (!existsSync(project)) install(buildTarball(release), project);
  return join(project, 'node_modules/flotilla');
}

function buildTarball(release: string): string {
  const cwd = installRelease(release).root;
  execFileSync(process.execPath, ['tools/bootstrap.mjs', 'tools/pack/main.ts'], { cwd });
  const [tarball] = globSync('dist/flotilla-[0-9]*.tgz', { cwd });
  if (tarball === undefined) throw new Error(`${release} wrote no tarball to ${cwd}/dist`);
  return join(cwd, tarball);
}

/** Installs beside the project and then renames, so that the cache never holds a partial installation. */
function install(tarball: string, project: string): void {
  mkdirSync(CACHE, { recursive: true });
  const cwd = mkdtempSync(`${project}-`);
  try {
    writeFileSync(join(cwd, 'package.json'), '{ "private": true }');
    execFileSync('npm', ['install', '--prefer-offline', '--no-audit', '--no-fund', tarball], { cwd });
    if (!existsSync(project)) renameSync(cwd, project);
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
}
