import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Checkout } from '../../support/process/checkout.ts';
import { fieldsOf, type Surface } from './surface.ts';

/** Lists the executables of the installable packages, and their entry points with the conditions that resolve them. */
export async function collectPackages({ root }: Checkout): Promise<Surface> {
  const manifests: typeof import('../../../tools/pack/manifests.ts') = await import(
    pathToFileURL(join(root, 'tools/pack/manifests.ts')).href
  );
  const surface: Surface = new Map();
  for (const { name, exports = {}, bin } of [manifests.flotillaManifest(), manifests.clientManifest()]) {
    surface.set(`executables of ${name}`, fieldsOf(bin));
    for (const [path, targets] of Object.entries(exports)) {
      surface.set(`entry point ${name}${path.slice(1)}`, fieldsOf(targets));
    }
  }
  return surface;
}
