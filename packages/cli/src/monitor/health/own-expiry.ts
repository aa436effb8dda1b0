import { statSync } from 'node:fs';
import type { StatusProblem } from '@flotilla/client';
import { certificatePeriods, expiryProblems } from '@flotilla/server/endpoint';
import { readTextFile } from '@flotilla/server/texts';
import type { Access } from '../../framework/globals.ts';

/** Finds the certificates of `--tls-cert` and `--tls-ca` that expire soon. */
export function ownExpiryProblems({ tlsCert, tlsCa }: Access): readonly StatusProblem[] {
  const certificates = [tlsCert, tlsCa].flatMap((path) =>
    // A pipe has been read already.
    path !== undefined && statSync(path).isFile() ? certificatePeriods(path, readTextFile(path)) : [],
  );
  return expiryProblems('this command', certificates, Date.now());
}
