import { Readable } from 'node:stream';
import {
  AbortMultipartUploadCommand,
  DeleteObjectCommand,
  HeadObjectCommand,
  type ListObjectsV2CommandOutput,
  paginateListObjectsV2,
  type S3Client,
} from '@aws-sdk/client-s3';
import { Upload } from '@aws-sdk/lib-storage';
import { FlotillaError } from '@flotilla/base';
import { AbortedError, BackupError } from '@flotilla/client';
import { isKeyAbsent, type ObjectName } from '@flotilla/server/internal/s3-absent-key';
import { isAbsent, newS3Client, RangeMismatch, reasonOf } from '@flotilla/server/s3';
import PQueue from 'p-queue';
import {
  type Destination,
  isInRange,
  type NameRange,
  type StoredFile,
  type StoreOptions,
} from '../destination.ts';
import { Downloads } from './downloads.ts';
import { Retries } from './retries.ts';

/** S3 allows 10,000 parts, which limits the file of one shard to 78 GiB. */
const PART_BYTES = 8 * 1024 * 1024;
const DELETES_AT_ONCE = 16;

/** Keeps backups under a prefix of an S3 bucket. */
export class S3Store implements Destination {
  readonly location: string;
  readonly #client: S3Client;
  readonly #downloads: Downloads;
  readonly #signal: AbortSignal | undefined;
  readonly #bucket: string;
  readonly #prefix: string;

  /** Opens a prefix of a bucket. The prefix is empty or ends with a slash. */
  constructor(bucket: string, prefix: string, { output, signal, addressing, patienceMs }: StoreOptions) {
    this.location = `s3://${bucket}/${prefix}`;
    this.#bucket = bucket;
    this.#prefix = prefix;
    this.#signal = signal;
    const onRetry = (error: Error, attempts: number): void => {
      const message = `retrying a request to ${this.location} after ${attempts} attempts: ${reasonOf(error)}`;
      if (output?.showsProgress) output.draw('\r\x1b[K');
      output?.note(
        output.json ? JSON.stringify({ event: 'retrying', attempts, message }) : `warning: ${message}`,
      );
    };
    const retryStrategy = new Retries({ signal, onRetry, retryMs: patienceMs });
    const requestHandler = { connectionTimeout: 10_000, socketTimeout: patienceMs ?? 60_000 };
    this.#client = newS3Client({ retryStrategy, requestHandler }, addressing);
    this.#downloads = new Downloads(this.#client, signal);
  }

  async write(name: string, data: AsyncIterable<Uint8Array>): Promise<void> {
    const params = { ...this.#object(name), Body: Readable.from(data, { objectMode: false }) };
    const client = this.#client;
    // The library's own abort would replace the cause with its failure.
    const upload = new Upload({
      client,
      params,
      partSize: PART_BYTES,
      queueSize: 1,
      leavePartsOnError: true,
    });
    try {
      await upload.done();
    } catch (cause) {
      if (upload.uploadId !== undefined) {
        const abort = new AbortMultipartUploadCommand({ ...this.#object(name), UploadId: upload.uploadId });
        // If this fails too, the parts remain as after a kill.
        await client.send(abort).catch(() => {});
      }
      throw this.#failure('write', name, cause);
    } finally {
      params.Body.destroy();
    }
  }

  async *read(name: string): AsyncGenerator<Uint8Array> {
    try {
      yield* this.#downloads.read(this.#object(name));
    } catch (cause) {
      if (await isKeyAbsent(this.#client, this.#object(name), cause, this.#signal))
        throw Object.assign(new Error(`${this.location}${name} does not exist`, { cause }), {
          code: 'ENOENT',
        });
      throw this.#failure('read', name, cause);
    }
  }

  async isReplica(name: string): Promise<boolean> {
    try {
      const { ReplicationStatus } = await this.#client.send(new HeadObjectCommand(this.#object(name)));
      return ReplicationStatus === 'REPLICA';
    } catch (cause) {
      throw this.#failure('read', name, cause);
    }
  }

  async directories(): Promise<string[]> {
    const found: string[] = [];
    for await (const { CommonPrefixes = [] } of this.#list('')) {
      for (const { Prefix = '' } of CommonPrefixes) found.push(Prefix.slice(this.#prefix.length, -1));
    }
    return found;
  }

  async files(directory: string, range?: NameRange): Promise<StoredFile[]> {
    const found: StoredFile[] = [];
    // S3 excludes the name after which a listing starts.
    for await (const { Contents = [] } of this.#list(`${directory}/`, range?.from.slice(0, -1))) {
      for (const { Key = '', Size = 0, LastModified = new Date() } of Contents)
        found.push({ name: Key.slice(this.#prefix.length), bytes: Size, modifiedAt: LastModified.getTime() });
      if (range !== undefined && (found.at(-1)?.name ?? '') >= range.to) break;
    }
    return found.filter(({ name }) => isInRange(name, range));
  }

  async delete(name: string): Promise<void> {
    try {
      await this.#client.send(new DeleteObjectCommand(this.#object(name)));
    } catch (cause) {
      // Unlike S3, Google Cloud Storage reports an absent key.
      if (!isAbsent(cause)) throw this.#failure('delete', name, cause);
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

  async *#list(directory: string, after?: string): AsyncGenerator<ListObjectsV2CommandOutput> {
    const request = {
      Bucket: this.#bucket,
      Prefix: this.#prefix + directory,
      Delimiter: '/',
      ...(after !== undefined && { StartAfter: this.#prefix + after }),
    };
    const tokens = new Set<string>();
    try {
      for await (const page of paginateListObjectsV2({ client: this.#client }, request)) {
        const { IsTruncated, NextContinuationToken: token } = page;
        // In a partial listing, a complete backup could appear to have no manifest.
        if (token ? tokens.has(token) : IsTruncated)
          throw new Error('the server truncated the listing without a new continuation token');
        if (token) tokens.add(token);
        yield page;
      }
    } catch (cause) {
      throw this.#failure('list', directory, cause);
    }
  }

  #object(name: string): ObjectName {
    return { Bucket: this.#bucket, Key: this.#prefix + name };
  }

  #failure(action: string, name: string, cause: unknown): FlotillaError {
    // An upload also fails with the errors of its data.
    if (cause instanceof FlotillaError) return cause;
    if (this.#signal?.aborted) {
      const message = `stopped by a signal while waiting to ${action} ${this.location}${name}`;
      return new AbortedError(message, { outcome: 'not-applied' });
    }
    const { attempts = 1 } = (cause as { $metadata?: { attempts?: number } }).$metadata ?? {};
    const advice =
      cause instanceof RangeMismatch
        ? 'Make sure that nothing else writes to the backup, and try again'
        : 'Check the bucket, the credentials, AWS_REGION and AWS_ENDPOINT_URL';
    return new BackupError(
      'storage',
      `cannot ${action} ${this.location}${name}: ${reasonOf(cause)}${attempts > 1 ? ` (${attempts} attempts)` : ''}. ${advice}`,
      { cause },
    );
  }
}
