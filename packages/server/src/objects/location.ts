import { quote, UsageError } from '@flotilla/base';

export interface S3Location {
  readonly bucket: string;
  /** Empty, or ends with a slash. */
  readonly prefix: string;
}

const USAGE = 'use a directory or s3://BUCKET/PREFIX';

/** Returns undefined for the path of a directory. `noun` names the location in errors. */
export function parseS3Location(location: string, noun: string): S3Location | undefined {
  if (location === '') throw new UsageError(`the ${noun} is empty: ${USAGE}`);
  // A mistyped URL must not become a local directory.
  if (!/^(?:s3:|[a-z][a-z0-9+.-]+:\/)/i.test(location)) return undefined;
  // Other tools take credentials in the URL, so the message must not repeat it.
  if (/\?|^[^:]+:\/*[^/]*(?:@|:.*@)/.test(location)) {
    throw new UsageError(
      `a ${noun} cannot contain credentials or parameters: ${USAGE}, and set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY`,
    );
  }
  const [, bucket, path = ''] = /^s3:\/\/([\w.-]+)(?:\/(.*))?$/.exec(location) ?? [];
  const parts = path.split('/').filter((part) => part !== '');
  if (bucket === undefined || parts.some((part) => part === '.' || part === '..'))
    throw new UsageError(`${quote(location)} is not a ${noun}: ${USAGE}`);
  return { bucket, prefix: parts.map((part) => `${part}/`).join('') };
}
