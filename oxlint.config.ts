// The rules that need the compiler's types or the module graph, and the restrictions of the layer table. Biome does the rest.
import { defineConfig, type OxlintOverride } from 'oxlint';
import {
  folderEntries,
  folderImporters,
  folders,
  type LayerRow,
  layers,
  nodeModules,
  nodePackages,
} from './tools/tidy/layers.ts';

const TESTS = ['**/*.{test,bench}.ts', 'packages/*/contract/**', 'test/**'];
const TABLE = 'tools/tidy/layers.ts';

const sourceExtension = { regex: '^\\..*\\.js$', message: 'Import the .ts file.' };
const otherPackage = {
  regex: `^(\\.\\./)+((${Object.keys(layers).join('|')})/(src|contract)|packages|tools)/`,
  message: 'Import another package by its name.',
};

const testFolder = { group: ['../**/test/**'], message: 'A package may not import from test/.' };

const STATE_MACHINES = ['kv', 'controller'];
const oldFormats = {
  regex: '^@flotilla/wire/internal/versions$',
  message: 'Only apply depends on the formats below SERVED_FORMAT. Import from @flotilla/wire.',
};

const fileHandles = [
  {
    name: 'node:fs/promises',
    importNames: ['default', 'open', 'FileHandle'],
    message:
      "Parts of FileHandle fail under Yarn's Plug'n'Play. Use openFile and syncFile of @flotilla/storage/internal/open-file.",
  },
  {
    name: 'node:fs',
    importNames: ['default', 'promises'],
    message: 'Import functions by name, so that the rule for FileHandle sees them.',
  },
];

/** Patterns for the imports that the row of a package or of one of its folders does not allow. */
function outside(owner: string, row: LayerRow, isTestSupport = false): object[] {
  const node = nodePackages.includes(owner) ? ['node:*'] : row.pure ? [] : (nodeModules[owner] ?? []);
  const allowed = [...row.packages.map((name) => `@flotilla/${name}`), ...row.externals, ...node];
  const closed = Object.entries(folderEntries).filter(
    ([folder]) => !isTestSupport && folder.startsWith(`${owner}/`),
  );
  return [
    sourceExtension,
    ...(STATE_MACHINES.includes(owner) ? [] : [oldFormats]),
    otherPackage,
    testFolder,
    ...closed.map(([folder, entries]) => ({
      group: [`**/${nameOf(folder)}/**`, ...entries.map((file) => `!**/${nameOf(folder)}/${file}`)],
      message: `Import ${folder} through ${entries.join(', ')} (${TABLE}).`,
    })),
    // A negation overrides all groups, so this one must not match relative paths. A glob without a slash would.
    {
      group: ['{[!.]*,[!.]*/**}', '[!.]*/**', ...allowed.flatMap((name) => [`!${name}`, `!${name}/**`])],
      message: `This code may import only ${allowed.join(', ') || 'its own files'} (${TABLE}). Move it, or use a port.`,
    },
  ];
}

function nameOf(folder: string): string {
  return folder.slice(folder.lastIndexOf('/') + 1);
}

/** An override replaces the options of a rule, so each one lists all restrictions of its files. */
function importsOf(path: string, row: LayerRow): OxlintOverride[] {
  const [owner = ''] = path.split('/');
  const restrict = (files: string[], patterns: object[], paths = fileHandles): OxlintOverride => ({
    files: files.map((file) => `packages/${file}`),
    rules: { 'no-restricted-imports': ['error', { paths, patterns }] },
  });
  const patterns = outside(owner, row);
  const reserved = Object.entries(folderImporters).filter(([folder]) => folder.startsWith(`${owner}/`));
  const reservations = reserved.map(([folder, importers]) => ({
    regex: `^(\\./|(\\.\\./)+)${nameOf(folder)}/`,
    message: `Only ${importers.join(' and ')} may import ${folder} (${TABLE}).`,
  }));
  const all = [...reservations, ...patterns];
  const within = (file: string): boolean => file.startsWith(`${path}/`);
  return [
    restrict([`${path}/**`], all),
    restrict(
      reserved.flatMap(([folder, importers]) => [`${folder}/**`, ...importers]).filter(within),
      patterns,
    ),
    restrict(['storage/src/datadir/open-file.ts'].filter(within), all, []),
    restrict([`${path}/testing/**`], [...reservations, ...outside(owner, row, true)], []),
  ].filter(({ files }) => files.length > 0);
}

const dataView = {
  name: 'DataView',
  message: 'Node.js can reject it once the code is optimized. Use viewOf and ByteView of @flotilla/base.',
};

const TAKE_A_PORT = 'This code must be deterministic: take the value as an argument, or use a port.';
const platformGlobals = [
  ...['Date', 'performance', 'crypto', 'globalThis', 'process', 'console', 'fetch', 'queueMicrotask'],
  ...['setTimeout', 'setInterval', 'setImmediate', 'clearTimeout', 'clearInterval'],
].map((name) => ({ name, message: TAKE_A_PORT }));

const rows: [path: string, row: LayerRow][] = [
  ...Object.entries(layers).map(([name, row]): [string, LayerRow] => [`${name}/src`, row]),
  ...Object.entries(folders),
];

export default defineConfig({
  plugins: ['typescript', 'import', 'oxc', 'node', 'vitest'],
  categories: { correctness: 'off' },
  rules: {
    'import/no-cycle': ['error', { ignoreTypes: false }],
    'import/no-default-export': 'error',
    'no-restricted-globals': ['error', dataView],
    'no-warning-comments': ['error', { terms: ['todo', 'fixme', 'xxx', 'hack'] }],
    'typescript/no-floating-promises': 'error',
    'typescript/no-restricted-types': ['error', { types: { DataView: dataView.message } }],
    'typescript/switch-exhaustiveness-check': ['error', { considerDefaultExhaustiveForUnions: true }],
    'vitest/no-disabled-tests': 'error',
    'vitest/no-focused-tests': 'error',
    'vitest/warn-todo': 'error',
  },
  overrides: [
    { files: ['**/*.ts'], rules: { 'no-restricted-imports': ['error', { patterns: [sourceExtension] }] } },
    ...rows.flatMap(([path, row]) => importsOf(path, row)),
    {
      files: rows.filter(([, row]) => row.pure).map(([path]) => `packages/${path}/**`),
      rules: {
        'no-restricted-globals': ['error', dataView, ...platformGlobals],
        'no-restricted-properties': ['error', { object: 'Math', property: 'random', message: TAKE_A_PORT }],
        'node/no-top-level-await': 'error',
        'oxc/no-async-await': 'error',
      },
    },
    {
      files: TESTS,
      rules: {
        'no-restricted-globals': 'off',
        'no-restricted-properties': 'off',
        'node/no-top-level-await': 'off',
        'oxc/no-async-await': 'off',
        'typescript/no-restricted-types': 'off',
      },
    },
    {
      // pnpm already limits a test to the packages that its manifest declares.
      files: ['packages/**/*.{test,bench}.ts', 'packages/*/contract/**'],
      rules: {
        'no-restricted-imports': [
          'error',
          {
            patterns: [
              sourceExtension,
              otherPackage,
              { ...testFolder, group: [...testFolder.group, '!**/test/support/seeds.ts'] },
            ],
          },
        ],
      },
    },
    {
      files: ['packages/base/src/byte-view.ts'],
      rules: {
        'no-restricted-globals': ['error', ...platformGlobals],
        'typescript/no-restricted-types': 'off',
      },
    },
    { files: ['**/*.config.ts', 'tools/processor-time.ts'], rules: { 'import/no-default-export': 'off' } },
    {
      // A fake cluster creates its stores, which use most of its members. A cycle of values is an error here too.
      files: ['packages/client/src/testing/fake-{cluster,store}.ts'],
      rules: { 'import/no-cycle': ['error', { ignoreTypes: true }] },
    },
  ],
});
