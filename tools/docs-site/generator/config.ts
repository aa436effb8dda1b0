// The settings of VitePress.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { slug } from 'github-slugger';
import type { DefaultTheme, UserConfig } from 'vitepress';
import { linkReferences } from '../../api-reference/links.ts';
import { firstLinkOf, sidebarOf } from '../navigation.ts';
import { CONTENTS, siteLinkOf } from '../paths.ts';
import { DIAGRAM_STYLE, diagrams, prepareDiagrams } from './diagrams.ts';
import { literalText, repositoryLinks } from './github-markdown.ts';

// The browser receives only the source of the next two functions, so they can use no other name of this module.

/** Keeps underscores, so that an error code or the name of a metric is one word. */
function wordsOf(text: string): string[] {
  return text.match(/[\p{L}\p{N}_]+/gu) ?? [];
}

/**
 * Multiplies the score of a section in a search. Guides rank above references, and both far above the pages for contributors.
 * An error code leads to the table of errors first, however many guides mention it.
 */
function weightOf(url: string, term: string, section?: Record<string, unknown>): number {
  const isForUsers = /^\/(?:docs\/(?!internals\/)|examples\/|#)/.test(url);
  if (!isForUsers) return 0.05;
  if (url.includes('/errors.html') && term.startsWith('flotilla_')) return 10;
  if (url.startsWith('/docs/reference/')) return 0.6;
  // `titles` lists the headings above a section, so it is empty at the top of a page.
  return Array.isArray(section?.titles) && section.titles.length === 0 ? 2 : 1;
}

export async function siteConfig(root: string): Promise<UserConfig<DefaultTheme.Config>> {
  await prepareDiagrams();
  const contents = linkReferences(readFileSync(join(root, CONTENTS), 'utf8'));
  const sidebar = sidebarOf(contents, (link) => siteLinkOf(root, CONTENTS, link));
  const start = { text: 'Contents', link: siteLinkOf(root, '', CONTENTS) };
  return {
    title: 'Flotilla',
    description: 'The manual of Flotilla',
    head: [
      ['style', {}, DIAGRAM_STYLE],
      // The site has no icon, and browsers would request one.
      ['link', { rel: 'icon', href: 'data:,' }],
    ],
    // `deadLinksIn` checks the finished site.
    ignoreDeadLinks: true,
    metaChunk: true,
    markdown: {
      anchor: { slugify: (heading) => slug(heading) },
      // It would remove text such as `{42}` from the end of a paragraph.
      attrs: { disable: true },
      config: (md) => md.use(literalText).use(repositoryLinks, root).use(diagrams),
    },
    themeConfig: {
      nav: sidebar.map((section) => ({ text: section.text, link: firstLinkOf(section) })),
      sidebar: [start, ...sidebar],
      outline: [2, 3],
      search: {
        provider: 'local',
        options: {
          detailedView: true,
          miniSearch: {
            options: { tokenize: wordsOf },
            searchOptions: { combineWith: 'AND', boostDocument: weightOf },
          },
        },
      },
    },
    // The search index is one large file.
    vite: { build: { chunkSizeWarningLimit: Number.POSITIVE_INFINITY } },
  };
}
