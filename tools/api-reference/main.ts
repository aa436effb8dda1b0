// `npm run docs`: regenerates the client's API reference.
import { generateReference, REFERENCE_DIRECTORY } from './generate.ts';

await generateReference(REFERENCE_DIRECTORY);
