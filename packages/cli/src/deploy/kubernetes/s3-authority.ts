import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { usingFile } from '@flotilla/base';
import { parseCaBundle } from '@flotilla/server/internal/s3-ca-bundle';
import { resolvePath } from '@flotilla/server/texts';
import { CommandFailure, failureOf } from '../../framework/failure.ts';

/** `kubectl apply` copies a ConfigMap into an annotation, which holds 256 KiB. */
const KIBIBYTES_MAX = 240;

function readFile(source: string, path: string): Buffer {
  try {
    return usingFile(path, () => readFileSync(resolvePath(path)));
  } catch (error) {
    throw new CommandFailure(`${source}: ${failureOf(error).report.message}`);
  }
}

/** Returns only the certificates of a PEM file, because the copy is committed. `source` names the option or variable. */
export function readS3Authority(source: string, path: string): string {
  const invalid = (problem: string): CommandFailure => new CommandFailure(`${source}: ${path} ${problem}`);
  const bundle = parseCaBundle(readFile(source, path));
  if (typeof bundle === 'string') throw invalid(bundle);
  const text = bundle.map((block) => new X509Certificate(block).toString()).join('');
  if (text.length > KIBIBYTES_MAX * 1_024)
    throw invalid(`has over ${KIBIBYTES_MAX} KiB of certificates: keep only the CA of the S3 server`);
  return text;
}
