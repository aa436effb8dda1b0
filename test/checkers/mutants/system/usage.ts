import { changeOf } from '../named/mutant.ts';
import { type Sabotage, type Script, sabotagesOf } from './sabotage.ts';

const script: Script = { test: 'test/store/admin/usage.test.ts' };

/** Size and load by tag. */
export const usage: readonly Sabotage[] = sabotagesOf([
  [
    'busy-tags-ignore-rights',
    'a user learns only of tags in keys that it may read',
    ['only keys that the user may read'],
    script,
    changeOf('store/usage/tag-load.ts')('readable.has(key)', 'readable.has(key) || true'),
  ],
  [
    'key-sizes-ignore-rights',
    'a scan of sizes needs read permission for its range',
    ['only keys that the user may read'],
    script,
    changeOf('store/auth/rules.ts')('[ReadKind.scanSizes]: scans', '[ReadKind.scanSizes]: () => undefined'),
  ],
]);
