import { resolve } from 'node:path';
import { checkPath, warnOfPath } from '@flotilla/server/internal/path-mistakes';
import { parseS3Location } from '@flotilla/server/objects';
import type { Output } from '../../framework/output.ts';
import type { Destination, StoreOptions } from './destination.ts';
import type { DestinationOptions } from './destination-flags.ts';
import { DirectoryStore } from './directory-store.ts';

/** Opens a directory or an `s3://` URL. Nothing is read or created yet. */
export async function openBackupStore(location: string, options: StoreOptions = {}): Promise<Destination> {
  const s3 = parseS3Location(location, 'backup location');
  if (s3 === undefined) {
    checkPath(location, resolve);
    return new DirectoryStore(location);
  }
  warnOfPath(location, (message) => options.output?.warn(message));
  // Loaded lazily, because the S3 client is large.
  const { S3Store } = await import('./s3/s3-store.ts');
  return new S3Store(s3.bucket, s3.prefix, options);
}

/** Opens a location as `destinationFlags` say. Commands use only this function, so that none of them ignores a flag. */
export async function openDestination(
  output: Output,
  location: string,
  options: DestinationOptions & Pick<StoreOptions, 'patienceMs'> & { readonly addsUnsigned?: boolean },
  signal?: AbortSignal,
): Promise<Destination> {
  const { s3Addressing: addressing, patienceMs } = options;
  const plain = await openBackupStore(location, { output, signal, addressing, patienceMs });
  // Loaded lazily, because it imports the client.
  const { withKeyFile } = await import('./keyed-destination.ts');
  return withKeyFile(plain, options.encryptionKey, output, options.addsUnsigned);
}
