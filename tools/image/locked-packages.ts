// Lists the packages that the image installs, with the versions and checksums of the workspace's lockfile.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import { readManifest, root } from '../pack/manifests.ts';
import { type ImagePackages, type LockedPackage, nodeArchitectures } from './contents.ts';

/** The version of Node.js in the image. */
const NODE_VERSION = '26.15.1';

type Versions = Readonly<Record<string, string>>;

interface PackageEntry {
  readonly resolution: { readonly integrity: string };
  readonly os?: readonly string[];
  readonly cpu?: readonly string[];
  readonly libc?: readonly string[];
}

export interface Lockfile {
  readonly packages: Readonly<Record<string, PackageEntry>>;
  readonly snapshots: Readonly<
    Record<string, { readonly dependencies?: Versions; readonly optionalDependencies?: Versions }>
  >;
}

function runsOn({ os = ['linux'], libc = ['glibc'], cpu }: PackageEntry, wanted: string): boolean {
  return os.includes('linux') && libc.includes('glibc') && (cpu?.includes(wanted) ?? true);
}

/** Returns the dependencies, and all that they need on Linux with glibc and this processor. */
export function lockedPackages(
  lockfile: Lockfile,
  dependencies: Versions,
  cpu: string,
): Record<string, LockedPackage> {
  const found: Record<string, LockedPackage> = {};
  const pending = Object.entries(dependencies);
  for (const [name, version] of pending) {
    const entry = lockfile.packages[`${name}@${version}`];
    const snapshot = lockfile.snapshots[`${name}@${version}`];
    if (entry === undefined || snapshot === undefined)
      throw new Error(`the lockfile has no ${name}@${version}`);
    if (!runsOn(entry, cpu) || found[name]?.version === version) continue;
    if (name in found) throw new Error(`the image can contain only one version of ${name}`);
    found[name] = { version, integrity: entry.resolution.integrity };
    pending.push(...Object.entries({ ...snapshot.dependencies, ...snapshot.optionalDependencies }));
  }
  return found;
}

export function imagePackages(): ImagePackages {
  const { dependencies = {} } = readManifest(root);
  const lockfile: Lockfile = parse(readFileSync(join(root, 'pnpm-lock.yaml'), 'utf8'));
  return Object.fromEntries(
    Object.entries(nodeArchitectures).map(([architecture, cpu]) => [
      architecture,
      {
        ...lockedPackages(lockfile, dependencies, cpu),
        [`node-linux-${cpu}`]: { version: NODE_VERSION },
      },
    ]),
  );
}
