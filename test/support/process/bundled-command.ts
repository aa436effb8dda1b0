import { symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { flotillaManifest } from '../../../tools/pack/manifests.ts';
import { bundleFlotilla } from '../../../tools/pack/packages.ts';
import { temporaryDirectory } from './resources.ts';
import { root } from './running.ts';

/**
 * Returns the entry point of the command in an installed package. If `packageDirectory` is empty, bundles the working
 * tree, because a store needs more memory when it runs from the sources.
 */
export async function bundledCommand(packageDirectory: string): Promise<string> {
  const directory = packageDirectory || temporaryDirectory();
  if (packageDirectory === '') {
    await bundleFlotilla(directory, { isEsmOnly: true });
    writeFileSync(join(directory, 'package.json'), JSON.stringify(flotillaManifest()));
    symlinkSync(join(root, 'node_modules'), join(directory, 'node_modules'));
  }
  return join(directory, 'dist/bundle/esm/main.js');
}
