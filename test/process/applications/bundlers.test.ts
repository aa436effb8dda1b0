// @module-tag release
import { testBundles } from './bundlers.ts';
import { applicationWith } from './fixture.ts';

// The slower bundlers are in the long suite.
testBundles(applicationWith('esbuild@0.28.2', 'vite@8.4.6'), [
  ['esbuild', 'main.mjs', 'cjs', false],
  ['esbuild', 'main.mjs', 'cjs', true],
  ['esbuild', 'main.mjs', 'esm', true],
  ['esbuild', 'main.cjs', 'cjs', true],
  ['vite', 'main.mjs', 'cjs', true],
  ['vite', 'main.mjs', 'esm', true],
]);
