// The `prepare` script: builds the bundle when npm packs this directory, as it does for a git dependency.
//
// npm and pnpm also run `prepare` after installing the dependencies of a checkout, where no bundle is needed. Only
// packing sets npm_package_resolved. It is removed below, because the build itself installs dependencies.
import { spawnSync } from 'node:child_process';

if (process.env.npm_package_resolved) {
  delete process.env.npm_package_resolved;
  // npm runs the script in the root of the checkout.
  const args = ['tools/bootstrap.mjs', 'tools/pack/main.ts', '--bundle'];
  process.exitCode = spawnSync(process.execPath, args, { stdio: 'inherit' }).status ?? 1;
}
