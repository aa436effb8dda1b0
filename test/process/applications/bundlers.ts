import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import type { Application } from '../../support/process/application.ts';
import { temporaryDirectory } from '../../support/process/resources.ts';
import { CLIENTS, USE, USE_RESULT } from './fixture.ts';

/** Scripts that bundle `input` for Node.js as `dir/name`. They print each warning. */
const bundlers = {
  esbuild: `const { build } = await import('esbuild');
    await build({ entryPoints: [input], outfile: dir + '/' + name, bundle: true, platform: 'node', format, minify });`,
  webpack: `const { default: webpack } = await import('webpack');
    const module = format === 'esm';
    const output = { path: dir, filename: name, module };
    const options = { entry: './' + input, target: 'node', mode: 'production', output, experiments: { outputModule: module } };
    webpack({ ...options, optimization: { minimize: minify } }, (error, stats) => {
      if (error || stats.hasErrors() || stats.hasWarnings()) console.error(error ?? stats.toString('errors-warnings'));
    });`,
  rollup: `const { rollup } = await import('rollup');
    const { nodeResolve } = await import('@rollup/plugin-node-resolve');
    const { default: terser } = await import('@rollup/plugin-terser');
    const bundle = await rollup({ input, plugins: [nodeResolve(), minify && terser()] });
    await bundle.write({ file: dir + '/' + name, format });`,
  vite: `const { build } = await import('vite');
    const rolldownOptions = { output: { format, entryFileNames: name } };
    const options = { ssr: input, outDir: dir, emptyOutDir: false, minify, rolldownOptions };
    await build({ logLevel: 'warn', ssr: { noExternal: true }, build: options });`,
};

type Case = readonly [keyof typeof bundlers, input: string, format: 'esm' | 'cjs', minify: boolean];

/** Bundles a program with the client of each package, and runs it. */
export function testBundles(application: () => Application, cases: readonly Case[]): void {
  describe.each(CLIENTS)('%s', (client) => {
    test.each(cases)('%s bundles %s as %s (minified: %s)', async (bundler, input, format, minify) => {
      const app = application();
      const body = `${USE}\nuse(client).then(console.log);`;
      app.write('main.mjs', `import * as client from '${client}';\n${body}`);
      app.write('main.cjs', `const client = require('${client}');\n${body}`);
      // The bundle must work where no package is installed.
      const dir = temporaryDirectory();
      const name = format === 'esm' ? 'out.mjs' : 'out.cjs';
      const settings = JSON.stringify({ input, dir, name, format, minify });
      app.write(
        'build.mjs',
        `const { input, dir, name, format, minify } = ${settings};\n${bundlers[bundler]}`,
      );

      const build = app.start(process.execPath, ['build.mjs']);
      expect([(await build.exit).code, ...build.out, ...build.err]).toEqual([0]);
      const run = app.start(process.execPath, [join(dir, name)]);
      expect([(await run.exit).code, ...run.out, ...run.err.map((line) => line.slice(0, 200))]).toEqual([
        0,
        USE_RESULT,
      ]);
    });
  });
}
