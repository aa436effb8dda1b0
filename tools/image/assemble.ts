// The program `dist/bundle/esm/assemble-image.js` of the package `flotilla`. It assembles the image from that package.
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { assembleImage, nodeArchitectures } from './contents.ts';

const { values, positionals } = parseArgs({ allowPositionals: true, options: { arch: { type: 'string' } } });
const [directory] = positionals;
const architecture = values.arch ?? (process.arch === 'x64' ? 'amd64' : process.arch);
const architectures = Object.keys(nodeArchitectures);

if (directory === undefined || positionals.length > 1 || !architectures.includes(architecture)) {
  console.error(`Usage: npm run image -- DIRECTORY [--arch ${architectures.join('|')}]`);
  process.exit(2);
}
assembleImage(join(import.meta.dirname, '..', '..', '..'), resolve(directory), architecture);
