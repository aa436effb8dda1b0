import { ListObjectsV2Command, type S3Client } from '@aws-sdk/client-s3';
import { isAbsent } from './errors.ts';

export interface ObjectName {
  readonly Bucket: string;
  readonly Key: string;
}

/**
 * Whether a read failed because its key is absent. If a policy limits listings to a prefix, older versions of Ceph deny the read
 * of an absent key. A listing tells that from a missing permission.
 */
export async function isKeyAbsent(
  client: S3Client,
  { Bucket, Key }: ObjectName,
  error: unknown,
  abortSignal: AbortSignal | undefined,
): Promise<boolean> {
  if ((error as Error).name !== 'AccessDenied') return isAbsent(error);
  // A key sorts before all others that start with it.
  const command = new ListObjectsV2Command({ Bucket, Prefix: Key, MaxKeys: 1 });
  return client.send(command, abortSignal && { abortSignal }).then(
    ({ Contents: [first] = [], IsTruncated }) =>
      first === undefined ? IsTruncated !== true : first.Key !== Key,
    () => false,
  );
}
