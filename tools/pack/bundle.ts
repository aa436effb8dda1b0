// Bundles workspace sources with Rolldown. The libraries and programs of one format share their chunks, and so their classes.
import { Console } from 'node:console';
import { writeFileSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { join } from 'node:path';
import { build, type InputOptions, type OutputOptions, type Plugin } from 'rolldown';
import { dts } from 'rolldown-plugin-dts';
import { readManifest, root, workspaceSource } from './manifests.ts';

/** Source files by output name, relative to the repository root. */
export type Entries = Readonly<Record<string, string>>;

export interface Bundle {
  readonly directory: string;
  /** Entry points that applications import. Built as ES modules and as CommonJS, with declarations. */
  readonly libraries: Entries;
  /** Libraries that share only declarations with the others. Each is one file, and leaves their chunks as they are. */
  readonly adapters: Entries;
  /** Entry points that are started by path. Built as ES modules. */
  readonly programs: Entries;
  /** Packages that are installed instead of bundled. */
  readonly dependencies: readonly string[];
  /** Omits the directory `cjs`, whose declarations take longest to build. */
  readonly isEsmOnly?: boolean;
}

/** Removes the optional native accelerators of `ws`. Our connections neither mask frames nor send text. */
const WITHOUT_ACCELERATORS = {
  'process.env.WS_NO_BUFFER_UTIL': 'true',
  'process.env.WS_NO_UTF_8_VALIDATE': 'true',
};

/**
 * Each holds a module and all that it imports. Automatic splitting would spread what `flotilla get` needs over some 30
 * files, and Node resolves, reads and links each of them.
 */
const startupChunks = [
  // The command sets its signal handlers before it loads the rest.
  { name: 'signals', test: /packages[\\/]server[\\/]src[\\/]signal-policy\.ts$/, priority: 4 },
  // Apart from the client, which the stores' worker threads do not need.
  { name: 'base', test: /packages[\\/]base[\\/]src[\\/]/, priority: 3 },
  { name: 'connect', test: /packages[\\/]client[\\/]src[\\/]connect\.ts$/, priority: 2 },
  { name: 'command', test: /packages[\\/]cli[\\/]src[\\/]program\.ts$/, priority: 1 },
];

/**
 * V8 keeps every loaded source in memory, at two bytes per character if any is outside Latin-1. Documentation is in the
 * declarations. Licence notices and annotations for bundlers remain.
 */
const compactSources: OutputOptions = {
  comments: { legal: true, annotation: true, jsdoc: false },
  minify: { compress: false, mangle: false, codegen: { removeWhitespace: false, asciiOnly: true } },
};

const PEERS = Object.keys(readManifest(root).peerDependencies ?? {});

/** The client uses the application's copy of a peer. The server's metrics library gets a bundled OpenTelemetry API. */
function isPeer(id: string, importer: string | undefined): boolean {
  return PEERS.includes(id) && importer?.startsWith(join(root, 'packages', 'client')) === true;
}

/** Rewrites the two forms of run-time resolution that the sources use, which a bundler does not follow. */
const staticResolution: Plugin = {
  name: 'static-resolution',
  transform: {
    filter: { id: /\.ts$/, code: 'import.meta' },
    handler: (code) =>
      code
        .replaceAll('createRequire(import.meta.url)(', 'require(')
        // Every workspace package ends up in the same directory.
        .replaceAll(/import\.meta\.resolve\('@flotilla\/[^']+'\)/g, 'import.meta.url'),
  },
};

/** The storage threads exist only as ES modules, which CommonJS must find in the other directory. */
const workersFromEsm: Plugin = {
  name: 'workers-from-esm',
  transform: {
    filter: { id: /\.ts$/, code: 'new Worker(' },
    handler: (code) => code.replaceAll(/`([\w-]+)\$\{extname\(import\.meta\.url\)\}`/g, "'../esm/$1.js'"),
  },
};

/**
 * Rolldown derives the `require` of bundled CommonJS code from `import.meta.url`, which is lost when an application is bundled
 * as CommonJS. That code requires only Node's own modules, which need no path.
 */
const requireWithoutPath: Plugin = {
  name: 'require-without-path',
  renderChunk(code) {
    for (const [, specifier = ''] of code.matchAll(/\b__require(?:\(\)\))?\("([^"]+)"\)/g)) {
      if (!isBuiltin(specifier)) this.error(`${specifier} is required but not bundled: import it instead`);
    }
    const load = '(id) => globalThis.process.getBuiltinModule(id)';
    // Rolldown writes two forms of the helper.
    const replaced = code
      .replace(/^var __require = .*$/m, `var __require = ${load};`)
      .replace(/\b__createRequire\(import\.meta\.url\)/, load);
    if (/^(?:var|function) __require\b[^;]*import\.meta/m.test(replaced))
      this.error('the helper for `require` has an unknown form: update the plugin require-without-path');
    // Rollup warns of an unused import.
    return replaced.replaceAll(
      /^import \{ (?:createRequire as )?(\w*createRequire) \} from "node:module";\n/gm,
      (statement, name) => (replaced.includes(`${name}(`) ? statement : ''),
    );
  },
};

/** An error takes its `name` from its class, which an application's minifier would rename. */
const stableErrorNames: Plugin = {
  name: 'stable-error-names',
  transform: {
    filter: { id: /\.ts$/, code: 'Error {' },
    handler: (code) => code.replaceAll(/\bclass (\w+) extends \w*Error \{/g, "$& static name = '$1';"),
  },
};

/**
 * Loads Node's own modules into the startup chunks without imports. An import evaluates every export, and some of them
 * load further modules that we never use, such as Web Crypto.
 */
const builtinsWithoutImports: Plugin = {
  name: 'builtins-without-imports',
  renderChunk(code, chunk) {
    if (!startupChunks.some(({ name }) => name === chunk.name)) return undefined;
    const imports = /^import ([\w$]+)?(?:, )?(\{[^}]*\})? from "([^"]+)";$/gm;
    return code.replaceAll(imports, (statement, whole?: string, members?: string, specifier = '') => {
      if (!isBuiltin(specifier)) return statement;
      // A chunk can have its own variable `process`.
      const load = `globalThis.process.getBuiltinModule("${specifier}")`;
      const targets = [whole, members?.replaceAll(' as ', ': ')].filter((target) => target !== undefined);
      return targets.map((target) => `const ${target} = ${load};`).join(' ');
    });
  },
};

/** The declaration plugin ignores export conditions, and would mix in the compiler's output from `dist`. */
const declarationsFromSources: Plugin = {
  name: 'declarations-from-sources',
  resolveId: {
    order: 'pre',
    filter: { id: /^@flotilla\// },
    handler(id, importer) {
      return this.resolve(workspaceSource(id), importer);
    },
  },
};

function inputOptions(input: Entries, { dependencies }: Bundle): InputOptions {
  return {
    cwd: root,
    input,
    platform: 'node',
    external: (id, importer) =>
      isPeer(id, importer) || dependencies.some((name) => id === name || id.startsWith(`${name}/`)),
    resolve: { conditionNames: ['flotilla-source', 'node', 'default'] },
    transform: { target: 'node26', define: WITHOUT_ACCELERATORS },
    // hdr-histogram-js looks for zlib with eval, and falls back to its own implementation.
    checks: { eval: false, bundlerTimings: false },
    onLog(level, log, handle) {
      handle(log.code === 'UNRESOLVED_IMPORT' ? 'error' : level, log);
    },
  };
}

/** One set of declarations serves both formats, because TypeScript treats two copies of a class as different types. */
async function writeDeclarations(bundle: Bundle): Promise<void> {
  const dir = join(bundle.directory, 'cjs');
  const entries = { ...bundle.libraries, ...bundle.adapters };
  // The types of control messages are inferred from their layouts, which takes the compiler.
  const tsconfig = join(root, 'tsconfig.pack.json');
  // Standard output is for the paths of the tarballs.
  const logger = new Console(process.stderr);
  await build({
    ...inputOptions(entries, bundle),
    plugins: [
      declarationsFromSources,
      dts({ cwd: root, generator: 'tsgo', tsconfig, logger, dtsOnly: true }),
    ],
    output: {
      dir,
      entryFileNames: '[name].cjs',
      chunkFileNames: '[name]-[hash].cjs',
      postBanner: '/// <reference lib="esnext.disposable" />',
    },
  });
  for (const name of Object.keys(entries)) {
    writeFileSync(join(dir, `${name}.d.mts`), `export * from './${name}.cjs';\n`);
  }
}

async function writeAdapters(bundle: Bundle, format: 'esm' | 'cjs'): Promise<void> {
  for (const [name, source] of Object.entries(bundle.adapters)) {
    const file = join(bundle.directory, format, `${name}.${format === 'esm' ? 'js' : 'cjs'}`);
    const output = { ...compactSources, file, format, strict: true };
    await build({ ...inputOptions({ [name]: source }, bundle), output });
  }
}

/** Writes the directories `esm` and `cjs`. Returns the paths of the bundled source files. */
export async function writeBundle(bundle: Bundle): Promise<readonly string[]> {
  const { directory, libraries, programs } = bundle;
  const groups = 'main' in programs ? startupChunks : [];
  const { output } = await build({
    ...inputOptions({ ...libraries, ...programs }, bundle),
    plugins: [staticResolution, stableErrorNames, requireWithoutPath, builtinsWithoutImports],
    output: { ...compactSources, dir: join(directory, 'esm'), keepNames: true, codeSplitting: { groups } },
  });
  const sources = output.flatMap((file) => (file.type === 'chunk' ? file.moduleIds : []));
  await writeAdapters(bundle, 'esm');
  if (bundle.isEsmOnly === true) return sources;
  await build({
    ...inputOptions(libraries, bundle),
    plugins: [staticResolution, workersFromEsm, stableErrorNames],
    output: {
      dir: join(directory, 'cjs'),
      format: 'cjs',
      keepNames: true,
      strict: true,
      entryFileNames: '[name].cjs',
      chunkFileNames: '[name]-[hash].cjs',
    },
  });
  await writeAdapters(bundle, 'cjs');
  await writeDeclarations(bundle);
  return sources;
}
