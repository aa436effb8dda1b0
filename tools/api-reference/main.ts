// `npm run docs`: regenerates the API references.
import { directoryOf, generateReference } from './generate.ts';
import { references } from './references.ts';

for (const reference of references) await generateReference(reference, directoryOf(reference));
