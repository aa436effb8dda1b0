// Derives the site's navigation from the manual's table of contents.

export interface Entry {
  readonly text: string;
  readonly link?: string;
  readonly collapsed?: boolean;
  readonly items: Entry[];
}

/** A heading, or a list item with its indented continuation lines. */
const BLOCK = /^(?:(#{2,3}) (.+)|- .+(?:\n +\S.*)*)/gm;

function linksIn(item: string, toSiteLink: (link: string) => string): Entry[] {
  return [...item.matchAll(/\[([^\]]+)\]\(([^)]+)\)/g)].map(([, label = '', link = '']) => {
    const text = label.replaceAll('`', '').replace(/^./, (first) => first.toUpperCase());
    return { text, link: toSiteLink(link), items: [] };
  });
}

/**
 * Returns one entry for each second-level heading. Third-level headings divide it into groups. The first link of a list item
 * is a page, and its further links are shown below that page.
 */
export function sidebarOf(contents: string, toSiteLink: (link: string) => string): Entry[] {
  const sections: Entry[] = [];
  let current: Entry | undefined;
  for (const [block, level, text = ''] of contents.matchAll(BLOCK)) {
    if (level === undefined) {
      const [page, ...items] = linksIn(block, toSiteLink);
      if (page !== undefined) current?.items.push({ ...page, items });
    } else {
      current = { text, collapsed: true, items: [] };
      (level === '##' ? sections : sections.at(-1)?.items)?.push(current);
    }
  }
  return sections;
}

/** Returns the link of the first page in an entry. */
export function firstLinkOf({ text, link, items: [first] }: Entry): string {
  if (link !== undefined) return link;
  if (first === undefined) throw new Error(`the table of contents lists no page under "${text}"`);
  return firstLinkOf(first);
}
