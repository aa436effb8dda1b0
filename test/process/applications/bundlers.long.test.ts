import { testBundles } from './bundlers.ts';
import { applicationWith } from './fixture.ts';

const rollup = ['rollup@5.2.1', '@rollup/plugin-node-resolve@16.1.0', '@rollup/plugin-terser@1.1.0'];

testBundles(applicationWith('webpack@5.114.6', ...rollup), [
  ['webpack', 'main.mjs', 'cjs', true],
  ['webpack', 'main.mjs', 'esm', false],
  ['webpack', 'main.cjs', 'cjs', false],
  ['rollup', 'main.mjs', 'cjs', false],
  ['rollup', 'main.mjs', 'esm', true],
]);
