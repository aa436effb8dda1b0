import {
  DeleteObjectCommand,
  GetObjectCommand,
  ListObjectsV2Command,
  PutObjectCommand,
  type S3Client,
} from '@aws-sdk/client-s3';
import type { ObjectPage } from '@flotilla/ports';
import { type ObjectDriver, ObjectError, PAGE_OBJECTS } from '../driver.ts';
import type { S3Location } from '../location.ts';
import { isKeyAbsent, type ObjectName } from './absent-key.ts';
import { newS3Client } from './client.ts';
import { isAbsent, reasonOf, statusOf } from './errors.ts';
import { rangeOf } from './range.ts';

/** A later attempt may succeed: the SDK corrects its clock, and expired credentials are about to be replaced. */
const transientNames = ['RequestTimeout', 'RequestTimeTooSkewed', 'ExpiredToken'];
const transientStatuses = [408, 409, 429];

const ignore = (): void => {};

const missing = (): ObjectError => new ObjectError('missing', 'the object does not exist');

/** Classifies an error of S3. A missing bucket is a wrong setting, and says nothing about the object. */
function objectErrorOf(error: unknown): ObjectError {
  if (isAbsent(error)) return missing();
  const status = statusOf(error);
  const isTransient = transientStatuses.includes(status) || transientNames.includes((error as Error).name);
  const isDenied = status >= 300 && status < 500 && !isTransient;
  return new ObjectError(isDenied ? 'denied' : 'unavailable', reasonOf(error));
}

/** Keeps objects under a prefix of an S3 bucket. */
export class S3Driver implements ObjectDriver {
  readonly #location: S3Location;
  readonly #client: S3Client = newS3Client({
    maxAttempts: 1,
    // The handler would print warnings between the JSON lines of the log.
    requestHandler: { logger: { debug: ignore, info: ignore, warn: ignore, error: ignore } },
  });

  constructor(location: S3Location) {
    this.#location = location;
  }

  async put(name: string, bytes: Uint8Array, abortSignal: AbortSignal): Promise<void> {
    try {
      await this.#client.send(new PutObjectCommand({ ...this.#object(name), Body: bytes }), { abortSignal });
    } catch (error) {
      throw objectErrorOf(error);
    }
  }

  async read(name: string, offset: number, length: number, abortSignal: AbortSignal): Promise<Uint8Array> {
    const Range = `bytes=${offset}-${offset + length - 1}`;
    try {
      const command = new GetObjectCommand({ ...this.#object(name), Range });
      const { bytes } = await rangeOf(await this.#client.send(command, { abortSignal }), offset, length);
      return bytes.subarray(0, length);
    } catch (error) {
      if (statusOf(error) === 416) return new Uint8Array();
      if (await isKeyAbsent(this.#client, this.#object(name), error, abortSignal)) throw missing();
      throw objectErrorOf(error);
    }
  }

  async delete(name: string, abortSignal: AbortSignal): Promise<void> {
    try {
      await this.#client.send(new DeleteObjectCommand(this.#object(name)), { abortSignal });
    } catch (error) {
      // Unlike S3, Google Cloud Storage reports an absent key.
      if (!isAbsent(error)) throw objectErrorOf(error);
    }
  }

  async list(prefix: string, after: string, abortSignal: AbortSignal, token?: string): Promise<ObjectPage> {
    const { bucket, prefix: root } = this.#location;
    const command = new ListObjectsV2Command({
      Bucket: bucket,
      Prefix: root + prefix,
      MaxKeys: PAGE_OBJECTS,
      ContinuationToken: token,
      ...(after === '' || token !== undefined ? {} : { StartAfter: root + after }),
    });
    try {
      const {
        Contents = [],
        IsTruncated = false,
        NextContinuationToken,
      } = await this.#client.send(command, { abortSignal });
      const objects = Contents.map(({ Key = '', Size = 0 }) => ({
        name: Key.slice(root.length),
        bytes: Size,
      }));
      return { objects, more: IsTruncated, token: NextContinuationToken || undefined };
    } catch (error) {
      throw objectErrorOf(error);
    }
  }

  #object(name: string): ObjectName {
    return { Bucket: this.#location.bucket, Key: this.#location.prefix + name };
  }
}
