import { readdirSync, readFileSync } from 'node:fs';
import { extname, join } from 'node:path';

/** The web console that every store serves. The files in `static` need no build step. */

export interface Page {
  readonly contentType: string;
  readonly body: Uint8Array;
}

const contentTypes: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.svg': 'image/svg+xml',
};

/** Returns the static files by URL path, under `/console`. */
export function consolePages(): ReadonlyMap<string, Page> {
  const directory = join(import.meta.dirname, '..', 'static');
  const pages = new Map<string, Page>();
  for (const name of readdirSync(directory)) {
    const contentType = contentTypes[extname(name)];
    if (contentType === undefined) continue;
    const path = name === 'index.html' ? '/console' : `/console/${name}`;
    pages.set(path, { contentType, body: readFileSync(join(directory, name)) });
  }
  return pages;
}
