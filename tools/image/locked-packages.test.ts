import { expect, test } from 'vitest';
import { type Lockfile, lockedPackages } from './locked-packages.ts';

const resolution = { integrity: 'sha512-0' };
const binaries = {
  'x64@1.0.0': { resolution, os: ['linux'], cpu: ['x64'] },
  'arm@1.0.0': { resolution, os: ['linux'], cpu: ['arm64'], libc: ['glibc'] },
  'musl@1.0.0': { resolution, os: ['linux'], cpu: ['arm64'], libc: ['musl'] },
  'mac@1.0.0': { resolution, os: ['darwin'], cpu: ['arm64'] },
};
const packages = {
  ...binaries,
  'db@1.0.0': { resolution },
  'util@1.0.0': { resolution },
  'util@2.0.0': { resolution },
};
const lockfile: Lockfile = {
  packages,
  snapshots: {
    ...Object.fromEntries(Object.keys(packages).map((key) => [key, {}])),
    'db@1.0.0': {
      dependencies: { util: '1.0.0' },
      optionalDependencies: { x64: '1.0.0', arm: '1.0.0', musl: '1.0.0', mac: '1.0.0' },
    },
  },
};

test.each([
  ['x64', 'x64'],
  ['arm64', 'arm'],
])('selects the indirect dependencies, and only the binary for Linux with glibc on %s', (cpu, binary) => {
  const locked = { version: '1.0.0', ...resolution };
  expect(lockedPackages(lockfile, { db: '1.0.0', util: '1.0.0' }, cpu)).toEqual({
    db: locked,
    util: locked,
    [binary]: locked,
  });
});

test('refuses two versions of a package, and a version that is not locked', () => {
  expect(() => lockedPackages(lockfile, { db: '1.0.0', util: '2.0.0' }, 'x64')).toThrow(
    'only one version of util',
  );
  expect(() => lockedPackages(lockfile, { db: '3.0.0' }, 'x64')).toThrow('the lockfile has no db@3.0.0');
});
