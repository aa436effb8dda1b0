// Finds unused dependencies and exports. A name that a release exported counts as used, because programs may import it.
import type { KnipConfig } from 'knip';

/** Turns a release's list of exports into a module that imports each of them. */
function importsOf(list: string): string {
  return [...list.matchAll(/^(?:type|value) (\S+) (\w+):/gm)]
    .map(([, entry, name], at) => `import { ${name} as name${at} } from '${entry}'; name${at};`)
    .join('\n');
}

export default {
  include: ['dependencies', 'exports', 'types', 'nsExports', 'nsTypes'],
  includeEntryExports: true,
  compilers: { txt: importsOf },
  // Every file is an entry point, so the result does not depend on how tests and programs are started.
  vitest: false,
  ignoreIssues: {
    // The root package's runtime dependencies are native modules, which its generated bundle imports.
    'package.json': ['dependencies'],
    // Tools load these by path.
    '{*.config.ts,test/support/process/bundle.ts,tools/docs-site/generator/config.ts}': ['exports'],
    // These programs are only compiled.
    'test/compat/consumers/*.ts': ['exports'],
    // Applications import the published libraries.
    'packages/{client,library,testkit}/src/index.ts': ['exports', 'types'],
    'packages/library/src/{api,machine-api}.ts': ['types'],
    'packages/client/src/{otel,adapters/level}.ts': ['types'],
    // Knip resolves imports of these to the compiler's output, and finds sources only under src/.
    'packages/*/contract/{index,deprecated}.ts': ['exports', 'types'],
  },
  workspaces: {
    '.': {
      entry: ['tools/**/*.{ts,mjs}', '*.ts'],
      // Programs that tools/ starts by path.
      ignoreDependencies: ['@biomejs/biome', 'oxlint', 'oxlint-tsgolint'],
    },
    'tools/api-reference': { entry: ['*.ts'] },
    // A test starts the generator by path.
    'tools/openapi-client': { ignoreDependencies: ['openapi-fetch', 'openapi-typescript'] },
    examples: { entry: ['**/*.ts'] },
    'packages/*': { entry: ['{src,contract,static}/**/*.{ts,js}'] },
    test: { entry: ['**/*.ts', 'compat/releases/*/exports.txt'] },
  },
} satisfies KnipConfig;
