import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { siteLinkOf } from './paths.ts';
import { collectSiteFiles } from './site-files.ts';

/** Links in `docs/guide/page.md`, and their form on the site. */
const links = [
  ['../README.md#guide', '/docs/#guide'],
  ['../../CHANGELOG.md#070', '/CHANGELOG.html#070'],
  ['/README.md', '/'],
  ['../../examples', '/examples/'],
  ['../../examples/order.ts#L2', '/examples/order.ts.html'],
  ['../../deploy/', '/deploy/'],
  ['../../.ci/run', '/dot-ci/run.html'],
  ['../chart.svg', '/docs/chart.svg'],
  ['missing.md', '/docs/guide/missing.html'],
  ['#top', '#top'],
  ['https://example.com/a.md', 'https://example.com/a.md'],
] as const;

const root = mkdtempSync(join(tmpdir(), 'flotilla-site-'));
afterAll(() => rmSync(root, { recursive: true }));

for (const [path, text] of Object.entries({
  'README.md': '# Project',
  'CHANGELOG.md': 'See the [licence][1].\n\n[1]: LICENSE',
  LICENSE: 'Terms',
  'UNLINKED.md': '# Unlinked',
  '.ci/run': 'true',
  'deploy/store.yaml': '',
  'docs/README.md': '# Manual',
  'docs/chart.svg': '<svg/>',
  'docs/guide/page.md': links.map(([link]) => `[a](${link})`).join('\n'),
  'examples/README.md': '# Examples',
  'examples/order.ts': '// ```\n',
})) {
  mkdirSync(dirname(join(root, path)), { recursive: true });
  writeFileSync(join(root, path), text);
}

test.each(links)('the link %s becomes %s', (link, expected) => {
  expect(siteLinkOf(root, 'docs/guide/page.md', link)).toBe(expected);
});

test('the site has the manual and the files that its links reach', () => {
  const files = collectSiteFiles(root);
  expect([...files.keys()].sort()).toEqual([
    'CHANGELOG.md',
    'LICENSE.md',
    'deploy/index.md',
    'docs/guide/page.md',
    'docs/index.md',
    'dot-ci/run.md',
    'examples/index.md',
    'examples/order.ts.md',
    'index.md',
    'public/docs/chart.svg',
  ]);
  expect(files.get('examples/index.md')).toBe('# Examples');
  expect(files.get('deploy/index.md')).toContain('store.yaml');
  expect(files.get('examples/order.ts.md')).toContain('````ts\n// ```\n````');
});

test("the generator's lockfile names no registry", () => {
  const lockfile = readFileSync(join(import.meta.dirname, 'package-lock.json'), 'utf8');
  expect(lockfile).toContain('"node_modules/vitepress"');
  expect(lockfile).not.toContain('"resolved"');
});
