// Maps the files of the repository to the pages of the site. Paths are relative to the root of each.
import { statSync } from 'node:fs';
import { join, posix } from 'node:path';

/** The manual's table of contents. */
export const CONTENTS = 'docs/README.md';

export type Kind = 'document' | 'image' | 'directory' | 'source';

export function kindOf(root: string, path: string): Kind {
  if (path.endsWith('.md')) return 'document';
  if (/\.(?:png|svg|jpg|gif)$/.test(path)) return 'image';
  return statSync(join(root, path), { throwIfNoEntry: false })?.isDirectory() ? 'directory' : 'source';
}

/** Returns the path that a link in `document` names. Undefined for a link to another site or within the page. */
export function targetOf(document: string, link: string): string | undefined {
  if (/^(?:[a-z][a-z\d+.-]*:|\/\/|#)/i.test(link)) return undefined;
  const path = decodeURI(link.replace(/[?#].*/, ''));
  return posix.resolve('/', posix.dirname(document), path).slice(1);
}

/** Returns the file that VitePress reads for a path of the repository. */
export function siteFileOf(root: string, path: string): string {
  // VitePress ignores names that start with a dot.
  const visible = path.replaceAll(/(?<=^|\/)\./g, 'dot-');
  switch (kindOf(root, path)) {
    case 'document':
      return visible.replace(/(?<=^|\/)README\.md$/, 'index.md');
    case 'image':
      return `public/${visible}`;
    case 'directory':
      return posix.join(visible, 'index.md');
    case 'source':
      return `${visible}.md`;
  }
}

/** Translates a link in `document` that works on GitHub into one that works on the site. */
export function siteLinkOf(root: string, document: string, link: string): string {
  const target = targetOf(document, link);
  if (target === undefined) return link;
  const url = `/${siteFileOf(root, target).replace(/^public\//, '')}`
    .replace(/\/index\.md$/, '/')
    .replace(/\.md$/, '.html');
  // The lines of a source file have no anchors.
  return kindOf(root, target) === 'source' ? url : url + (/#.*/.exec(link)?.[0] ?? '');
}
