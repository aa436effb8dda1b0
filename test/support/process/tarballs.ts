import { type Tarballs, tarballsIn, writeTarballs } from '../../../tools/pack/packages.ts';
import { temporaryDirectory } from './resources.ts';

/** Packs the working tree, unless FLOTILLA_TEST_TARBALLS names a directory with the output of `npm run pack`. */
export async function testedTarballs(): Promise<Tarballs> {
  const directory = process.env.FLOTILLA_TEST_TARBALLS;
  return directory === undefined ? writeTarballs(temporaryDirectory()) : tarballsIn(directory);
}
