import { execFileSync } from 'node:child_process';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import type { Checkout } from '../../support/process/checkout.ts';
import { temporaryDirectory } from '../../support/process/resources.ts';
import { saveFiles } from '../recorded-files.ts';

/** The oldest release that can be installed as a package. */
export const DECLARATIONS_SINCE = '0.2.0';

/** Has a release build its package, and records the type declarations in it. */
export function recordDeclarations(release: Checkout): void {
  execFileSync(process.execPath, ['tools/bootstrap.mjs', 'tools/pack/main.ts', '--bundle'], {
    cwd: release.root,
  });
  const directory = temporaryDirectory();
  const built = join(release.root, 'dist/bundle/cjs');
  cpSync(built, directory, { recursive: true, filter: (path) => path === built || path.endsWith('.d.cts') });
  saveFiles(release, 'declarations', directory);
}
