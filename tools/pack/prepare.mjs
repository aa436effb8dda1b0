// The `prepare` script: builds the bundle when npm packs this directory, as it does for a git dependency.
//
// npm and pnpm also run `prepare` after installing the dependencies of a checkout, where no bundle is needed. Only
// packing sets npm_package_resolved. It is removed below, because the build itself installs dependencies.
import { join } from 'node:path';
import { execNode } from '../exec-node.mjs';

if (process.env.npm_package_resolved) {
  delete process.env.npm_package_resolved;
  execNode(process.execPath, [
    join(import.meta.dirname, '..', 'bootstrap.mjs'),
    'tools/pack/main.ts',
    '--bundle',
  ]);
}
