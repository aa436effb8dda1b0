// Checks the links of the finished site. VitePress's own check ignores anchors and the navigation.
import { globSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';

const ORIGIN = 'http://site.invalid';

function valuesOf(html: string, attribute: RegExp): Set<string> {
  return new Set([...html.matchAll(attribute)].map(([, value = '']) => value));
}

/** Returns `PAGE: LINK` for each link to a file or an anchor that the site in `directory` lacks. */
export function deadLinksIn(directory: string): string[] {
  const pages = globSync('**/*.html', { cwd: directory })
    .sort()
    .map((file) => {
      const html = readFileSync(join(directory, file), 'utf8');
      const ids = valuesOf(html, /<\w[^<>]* id="([^"]*)"/g);
      const links = valuesOf(html, /<(?:a|img)\b[^<>]* (?:href|src)="([^"]*)"/g);
      return { path: `/${file.replaceAll('\\', '/')}`, ids, links };
    });
  const idsByPath = new Map(pages.map(({ path, ids }) => [path, ids]));

  function isDead({ origin, pathname, hash }: URL): boolean {
    if (origin !== ORIGIN) return false;
    const path = decodeURIComponent(pathname).replace(/\/$/, '/index.html');
    if (hash !== '') return idsByPath.get(path)?.has(decodeURIComponent(hash.slice(1))) !== true;
    return !idsByPath.has(path) && !statSync(join(directory, path), { throwIfNoEntry: false })?.isFile();
  }

  return pages.flatMap(({ path, links }) =>
    [...links].filter((link) => isDead(new URL(link, ORIGIN + path))).map((link) => `${path}: ${link}`),
  );
}
