import { Readable } from 'node:stream';
import {
  DeleteObjectCommand,
  GetObjectCommand,
  type ListObjectsV2CommandOutput,
  paginateListObjectsV2,
  S3Client,
  S3ServiceException,
} from '@aws-sdk/client-s3';
import { Upload } from '@aws-sdk/lib-storage';
import { FlotillaError } from '@flotilla/base';
import { BackupError } from '@flotilla/client';
import PQueue from 'p-queue';
import type { Destination, StoredFile } from './destination.ts';

/** S3 allows 10,000 parts, which limits the file of one shard to 78 GiB. */
const PART_BYTES = 8 * 1024 * 1024;
/**
 * Files are read in ranges, so that no connection idles while a restore waits for the cluster. A restore holds one
 * range of each backup in the chain for each shard that it loads.
 */
const RANGE_BYTES = 1024 * 1024;
const DELETES_AT_ONCE = 16;

function newClient(): S3Client {
  const { AWS_ENDPOINT_URL, AWS_ENDPOINT_URL_S3, AWS_REGION, AWS_PROFILE } = process.env;
  const hasEndpoint = Boolean(AWS_ENDPOINT_URL_S3 || AWS_ENDPOINT_URL);
  return new S3Client({
    // Other S3 servers seldom have a host name for each bucket, or regions.
    forcePathStyle: hasEndpoint,
    ...(hasEndpoint && !AWS_REGION && !AWS_PROFILE ? { region: 'us-east-1' } : {}),
    followRegionRedirects: true,
    // Not every server supports these checksums, and the manifest has its own.
    requestChecksumCalculation: 'WHEN_REQUIRED',
    responseChecksumValidation: 'WHEN_REQUIRED',
    maxAttempts: 5,
    requestHandler: { connectionTimeout: 10_000, socketTimeout: 60_000 },
  });
}

/** Keeps backups under a prefix of an S3 bucket. The AWS SDK finds the credentials, region and endpoint. */
export class S3Store implements Destination {
  readonly location: string;
  readonly #client = newClient();
  readonly #bucket: string;
  readonly #prefix: string;

  /** The prefix is empty or ends with a slash. */
  constructor(bucket: string, prefix: string) {
    this.location = `s3://${bucket}/${prefix}`;
    this.#bucket = bucket;
    this.#prefix = prefix;
  }

  async write(name: string, data: AsyncIterable<Uint8Array>): Promise<void> {
    const params = { ...this.#object(name), Body: Readable.from(data, { objectMode: false }) };
    try {
      await new Upload({ client: this.#client, params, partSize: PART_BYTES, queueSize: 1 }).done();
    } catch (cause) {
      throw this.#failure('write', name, cause);
    } finally {
      params.Body.destroy();
    }
  }

  async *read(name: string): AsyncGenerator<Uint8Array> {
    for (let at = 0; ; ) {
      const { bytes, total } = await this.#readRange(name, at);
      yield bytes;
      at += bytes.length;
      if (at >= total || bytes.length === 0) return;
    }
  }

  async directories(): Promise<string[]> {
    const found: string[] = [];
    for await (const { CommonPrefixes = [] } of this.#list('')) {
      for (const { Prefix = '' } of CommonPrefixes) found.push(Prefix.slice(this.#prefix.length, -1));
    }
    return found;
  }

  async files(directory: string): Promise<StoredFile[]> {
    const found: StoredFile[] = [];
    for await (const { Contents = [] } of this.#list(`${directory}/`)) {
      for (const { Key = '', Size = 0, LastModified = new Date() } of Contents)
        found.push({ name: Key.slice(this.#prefix.length), bytes: Size, modifiedAt: LastModified.getTime() });
    }
    return found;
  }

  async delete(name: string): Promise<void> {
    try {
      await this.#client.send(new DeleteObjectCommand(this.#object(name)));
    } catch (cause) {
      throw this.#failure('delete', name, cause);
    }
  }

  async deleteDirectory(directory: string): Promise<void> {
    const files = await this.files(directory);
    const queue = new PQueue({ concurrency: DELETES_AT_ONCE });
    await queue
      .addAll(
        files.map(
          ({ name }) =>
            () =>
              this.delete(name),
        ),
      )
      .finally(() => queue.clear());
    // Servers that are backed by a file system keep the empty directory.
    await this.delete(`${directory}/`);
  }

  async #readRange(name: string, at: number): Promise<{ bytes: Uint8Array; total: number }> {
    try {
      const request = { ...this.#object(name), Range: `bytes=${at}-${at + RANGE_BYTES - 1}` };
      const { Body, ContentRange } = await this.#client.send(new GetObjectCommand(request));
      const bytes = (await Body?.transformToByteArray()) ?? new Uint8Array();
      return { bytes, total: Number(ContentRange?.split('/')[1] ?? bytes.length) };
    } catch (cause) {
      if (cause instanceof S3ServiceException) {
        // An empty object has no range.
        if (cause.$metadata.httpStatusCode === 416) return { bytes: new Uint8Array(), total: at };
        if (cause.name === 'NoSuchKey') throw Object.assign(cause, { code: 'ENOENT' });
      }
      throw this.#failure('read', name, cause);
    }
  }

  async *#list(directory: string): AsyncGenerator<ListObjectsV2CommandOutput> {
    const request = { Bucket: this.#bucket, Prefix: this.#prefix + directory, Delimiter: '/' };
    try {
      yield* paginateListObjectsV2({ client: this.#client }, request);
    } catch (cause) {
      throw this.#failure('list', directory, cause);
    }
  }

  #object(name: string): { Bucket: string; Key: string } {
    return { Bucket: this.#bucket, Key: this.#prefix + name };
  }

  #failure(action: string, name: string, cause: unknown): FlotillaError {
    // An upload also fails with the errors of its data.
    if (cause instanceof FlotillaError) return cause;
    const { message, name: type } = cause as Error;
    return new BackupError(
      'storage',
      `cannot ${action} ${this.location}${name}: ${(message || type).replace(/\.$/, '')}. ` +
        'Check the bucket, the credentials, AWS_REGION and AWS_ENDPOINT_URL',
      { cause },
    );
  }
}
