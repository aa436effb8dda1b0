import { statSync } from 'node:fs';
import type { StatusProblem } from '@flotilla/client';
import { certificatePeriods, DAY_MS, expiryProblems } from '@flotilla/server/endpoint';
import { readTextFile } from '@flotilla/server/texts';
import type { Access } from './globals.ts';
import type { Output } from './output.ts';

/** Finds the certificates of `--tls-cert` and `--tls-ca` that expire soon. */
export function ownExpiryProblems({ tlsCert, tlsCa }: Access): readonly StatusProblem[] {
  const certificates = [tlsCert, tlsCa].flatMap((path) =>
    // A pipe has been read already.
    path !== undefined && statSync(path).isFile() ? certificatePeriods(path, readTextFile(path)) : [],
  );
  return expiryProblems('this command', certificates, Date.now());
}

/** Warns at once and then daily. `doctor` cannot check the files of a command that runs as a service on another machine. */
export function warnOfOwnExpiry(output: Pick<Output, 'warn'>, access: Access): Disposable {
  const check = (): void => {
    try {
      for (const { what, evidence, next } of ownExpiryProblems(access))
        output.warn(`${what}: ${evidence}. Next step: ${next}`);
    } catch {
      // The file is being replaced, or was only provided for the start. The command keeps its previous contents.
    }
  };
  check();
  const timer = setInterval(check, DAY_MS).unref();
  return { [Symbol.dispose]: () => clearInterval(timer) };
}
