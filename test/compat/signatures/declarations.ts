import { cpSync } from 'node:fs';
import { join } from 'node:path';
import type { Checkout } from '../../support/process/checkout.ts';
import { temporaryDirectory } from '../../support/process/resources.ts';
import { saveFiles } from '../recorded-files.ts';
import { releasedPackage } from '../released-package.ts';

/** The oldest release that can be installed as a package. */
export const DECLARATIONS_SINCE = '0.2.0';

/** Records the type declarations in the release's package. */
export function recordDeclarations(release: Checkout): void {
  const directory = temporaryDirectory();
  const built = join(releasedPackage(release.name), 'dist/bundle/cjs');
  cpSync(built, directory, { recursive: true, filter: (path) => path === built || path.endsWith('.d.cts') });
  saveFiles(release, 'declarations', directory);
}
