// `npm run docs`: regenerates the API references, and builds the manual's site.
import { relative } from 'node:path';
import { directoryOf, generateReference } from '../api-reference/generate.ts';
import { references } from '../api-reference/references.ts';
import { buildSite, root, siteDirectory } from './build.ts';
import { collectSiteFiles } from './site-files.ts';

for (const reference of references) await generateReference(reference, directoryOf(reference));
console.log('Regenerated the API references.');

buildSite(collectSiteFiles(root), siteDirectory);
console.log(`Built the site in ${relative(root, siteDirectory)}. To view it, run: npm run docs:serve`);
