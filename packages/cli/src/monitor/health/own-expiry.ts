import { statSync } from 'node:fs';
import { certificatePeriods, expiryProblems } from '@flotilla/server/endpoint';
import { readTextFile } from '@flotilla/server/texts';
import type { Access } from '../../framework/globals.ts';
import type { ProblemInput } from './status-text.ts';

/** Finds the certificates of `--tls-cert` and `--tls-ca` that expire soon. */
export function ownExpiryProblems({ tlsCert, tlsCa }: Access): readonly ProblemInput[] {
  const certificates = [tlsCert, tlsCa].flatMap((path) =>
    // A pipe has been read already.
    path !== undefined && statSync(path).isFile() ? certificatePeriods(path, readTextFile(path)) : [],
  );
  return expiryProblems('this command', certificates, Date.now());
}
