import { X509Certificate } from 'node:crypto';
import { certificateBlocks } from '@flotilla/base/internal/secret-text';
import { readTextFile, resolvePath } from '@flotilla/server/texts';
import { CommandFailure, failureOf } from '../../framework/failure.ts';

/** `kubectl apply` copies a ConfigMap into an annotation, which holds 256 KiB. */
const KIBIBYTES_MAX = 240;

/** Returns only the certificates of a PEM file, because the copy is committed. `source` names the option or variable. */
export function readS3Authority(source: string, path: string): string {
  const invalid = (problem: string): CommandFailure =>
    new CommandFailure(`${source}: ${problem}. Name a PEM file on this machine with the CA of the S3 server`);
  let text: string;
  try {
    const blocks = certificateBlocks(readTextFile(resolvePath(path)));
    text = blocks.map((block) => new X509Certificate(block).toString()).join('');
  } catch (error) {
    throw invalid(failureOf(error).report.message);
  }
  if (text === '') throw invalid(`${path} has no certificate`);
  if (text.length > KIBIBYTES_MAX * 1_024)
    throw invalid(`${path} has over ${KIBIBYTES_MAX} KiB of certificates`);
  return text;
}
