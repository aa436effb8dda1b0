import { CommandFailure } from '../failure.ts';
import type { Destination, StoreOptions } from './destination.ts';
import { DirectoryStore } from './directory-store.ts';

const USAGE = 'use a directory or s3://BUCKET/PREFIX';

/** Opens a directory or an `s3://` URL. Nothing is read or created yet. */
export async function openBackupStore(location: string, options: StoreOptions = {}): Promise<Destination> {
  if (location === '') throw new CommandFailure(`the backup location is empty: ${USAGE}`);
  // A mistyped URL must not become a local directory.
  if (!/^(?:s3:|[a-z][a-z0-9+.-]+:\/)/i.test(location)) return new DirectoryStore(location);
  // Other tools take credentials in the URL, so the message must not repeat it.
  if (/\?|^[^:]+:\/*[^/]*(?:@|:.*@)/.test(location)) {
    throw new CommandFailure(
      `a backup location cannot contain credentials or parameters: ${USAGE}, and set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY`,
    );
  }
  const [, bucket, path = ''] = /^s3:\/\/([\w.-]+)(?:\/(.*))?$/.exec(location) ?? [];
  const parts = path.split('/').filter((part) => part !== '');
  if (bucket === undefined || parts.some((part) => part === '.' || part === '..'))
    throw new CommandFailure(`"${location}" is not a backup location: ${USAGE}`);
  // Loaded lazily, because the S3 client is large.
  const { S3Store } = await import('./s3/s3-store.ts');
  return new S3Store(bucket, parts.map((part) => `${part}/`).join(''), options);
}
