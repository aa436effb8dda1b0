import { execFileSync, spawnSync } from 'node:child_process';
import { readdirSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryDirectory } from '../process/harness/resources.ts';
import { Checkout, workingTree } from './checkout.ts';

const RECORDINGS = join(import.meta.dirname, 'releases');

/** Git revisions whose public surface and data directory have been recorded. */
export function recordedReleases(): string[] {
  const entries = readdirSync(RECORDINGS, { withFileTypes: true });
  return entries.filter((entry) => entry.isDirectory()).map(({ name }) => name);
}

export function recordingOf(release: string): string {
  return join(RECORDINGS, release);
}

/** Installs a revision in a temporary directory, unless FLOTILLA_RELEASE_CHECKOUT names an installed checkout. */
export function installRelease(release: string): Checkout {
  const existing = process.env.FLOTILLA_RELEASE_CHECKOUT;
  if (existing) {
    if (commitOf(existing, 'HEAD') !== commitOf(existing, release)) {
      throw new Error(
        `FLOTILLA_RELEASE_CHECKOUT: ${existing} is not at ${release}; unset it or check that out`,
      );
    }
    return new Checkout(release, realpathSync(existing));
  }
  const commit = commitOf(workingTree.root, release);
  const directory = realpathSync(temporaryDirectory());
  const archive = join(temporaryDirectory(), 'release.tar');
  execFileSync('git', ['-C', workingTree.root, 'archive', '--output', archive, commit]);
  execFileSync('tar', ['-xf', archive, '-C', directory]);
  // The first command run in a checkout installs its dependencies.
  execFileSync(process.execPath, ['tools/bootstrap.mjs', 'packages/cli/src/main.ts', '--version'], {
    cwd: directory,
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  return new Checkout(release, directory);
}

function commitOf(repository: string, revision: string): string {
  const args = ['-C', repository, 'rev-parse', '--verify', `${revision}^{commit}`];
  const { status, stdout } = spawnSync('git', args, { encoding: 'utf8' });
  if (status === 0) return stdout.trim();
  throw new Error(
    `git cannot find ${revision} in ${repository}; a shallow clone needs git fetch --unshallow`,
  );
}
