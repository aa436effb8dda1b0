import { testBundles } from './bundlers.ts';
import { applicationWith } from './fixture.ts';

const rollup = ['rollup@4.70.0', '@rollup/plugin-node-resolve@16.0.3', '@rollup/plugin-terser@1.0.2'];

testBundles(applicationWith('webpack@5.113.0', ...rollup), [
  ['webpack', 'main.mjs', 'cjs', true],
  ['webpack', 'main.mjs', 'esm', false],
  ['webpack', 'main.cjs', 'cjs', false],
  ['rollup', 'main.mjs', 'cjs', false],
  ['rollup', 'main.mjs', 'esm', true],
]);
