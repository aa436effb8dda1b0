// Finds unused dependencies and exports.
import type { KnipConfig } from 'knip';

export default {
  include: ['dependencies', 'exports', 'types', 'nsExports', 'nsTypes'],
  includeEntryExports: true,
  // Every file is an entry point, so the result does not depend on how tests and programs are started.
  vitest: false,
  ignoreIssues: {
    // The root package's runtime dependencies are native modules, which its generated bundle imports.
    'package.json': ['dependencies'],
    // Tools load these by path.
    '{*.config.ts,test/support/process/bundle.ts,tools/processor-time.ts,tools/docs-site/generator/config.ts}':
      ['exports'],
    // Applications import the published libraries.
    'packages/{client,library,testkit}/src/index.ts': ['exports', 'types', 'nsExports', 'nsTypes'],
    'packages/library/src/{api,machine-api}.ts': ['types'],
    'packages/client/src/{otel,adapters/level}.ts': ['types'],
    // Knip resolves imports of these to the compiler's output, and finds sources only under src/.
    'packages/*/contract/index.ts': ['exports', 'types'],
  },
  workspaces: {
    '.': {
      entry: ['tools/**/*.{ts,mjs}', '*.ts'],
      // Programs that tools/ starts by path.
      ignoreDependencies: ['@biomejs/biome'],
    },
    'tools/api-reference': { entry: ['*.ts'] },
    // A test starts the generator by path.
    'tools/openapi-client': { ignoreDependencies: ['openapi-fetch', 'openapi-typescript'] },
    examples: { entry: ['**/*.ts'] },
    'packages/*': { entry: ['{src,contract,static}/**/*.{ts,js}'] },
    test: { entry: ['**/*.ts'] },
  },
} satisfies KnipConfig;
