// The layer table: the allowed dependencies and imports of each package. Extending a row is an architectural
// decision. Test tooling is not part of the rows. oxlint.config.ts turns the table into lint rules.

export interface LayerRow {
  /** No I/O, no timers, no `async`; compiled without Node types. */
  readonly pure: boolean;
  /** Packages of this repository. */
  readonly packages: readonly string[];
  /** Allowed third-party runtime dependencies. */
  readonly externals: readonly string[];
}

const core = ['base', 'ports', 'raft', 'wire', 'kv', 'controller'];
const stores = [...core, 'storage', 'transport', 'host', 'store', 'client'];

function pure(...packages: string[]): LayerRow {
  return { pure: true, packages, externals: [] };
}

function impure(packages: readonly string[], externals: readonly string[]): LayerRow {
  return { pure: false, packages, externals };
}

export const layers: Readonly<Record<string, LayerRow>> = {
  base: pure(),
  ports: pure('base'),
  raft: pure('base'),
  wire: pure('base', 'ports'),
  kv: pure('base', 'ports', 'wire'),
  controller: pure('base', 'ports', 'wire'),
  storage: impure(['base', 'ports'], ['lmdb', 'lz4-napi', 'sorted-btree']),
  transport: impure(['base', 'ports', 'wire'], ['ws', 'msgpackr', 'xxhash-wasm']),
  host: pure('base', 'ports', 'raft', 'wire'),
  store: pure(...core, 'host'),
  // The client core has a stricter row below: only the promise facade may import a transport.
  client: impure(['base', 'ports', 'wire', 'transport'], ['@opentelemetry/api', 'abstract-level', 'croner']),
  gateway: impure(['base', 'client', 'transport'], ['lua-redis-wasm', 'p-queue', 'zod']),
  server: impure(stores, ['@aws-sdk/client-s3', '@prometheus-io/client', 'ffi-rs', 'pino', 'zod', 'yaml']),
  library: impure(['base', 'ports', 'wire', 'transport', 'host', 'store', 'server'], ['msgpackr']),
  console: impure(['wire'], []),
  cli: impure(
    ['base', 'wire', 'client', 'server', 'gateway', 'console', 'testkit'],
    [
      '@aws-sdk/client-s3',
      '@aws-sdk/lib-storage',
      '@peculiar/x509',
      '@streamparser/json',
      'commander',
      'hdr-histogram-js',
      'p-queue',
      'reflect-metadata',
    ],
  ),
  testkit: impure([...stores, 'library'], ['js-tokens']),
};

/** Folders inside a package with a stricter row than the package. */
export const folders: Readonly<Record<string, LayerRow>> = {
  'client/src/core': pure('base', 'ports', 'wire'),
  'library/src/core': { ...pure('base', 'ports', 'wire', 'host', 'store'), externals: ['msgpackr'] },
};

/** Folders that other code may import only through the listed files. Tests and their support may import any file. */
export const folderEntries: Readonly<Record<string, readonly string[]>> = {
  'storage/src/legacy': ['convert.ts', 'read-offline.ts'],
};

/** Folders that only the listed files of their package may import. Tests may import any file. */
export const folderImporters: Readonly<Record<string, readonly string[]>> = {
  // The operator's procedures use the driver, and the driver only creates `db.admin`.
  'client/src/admin': ['client/src/db.ts', 'client/src/index.ts'],
};

/** Packages that may import `node:` modules. */
export const nodePackages: readonly string[] = [
  'storage',
  'transport',
  'server',
  'gateway',
  'console',
  'cli',
  'testkit',
];

/** Individual `node:` modules allowed in other packages because they perform no I/O. */
export const nodeModules: Readonly<Record<string, readonly string[]>> = {
  client: ['node:buffer', 'node:crypto', 'node:diagnostics_channel', 'node:os', 'node:util', 'node:zlib'],
};
