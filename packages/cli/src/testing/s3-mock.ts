import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { createServer as createHttpsServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { devNull } from 'node:os';
import { buffer } from 'node:stream/consumers';

/** Answers the request itself and returns true, or leaves it to the mock. */
type Fault = (request: IncomingMessage, response: ServerResponse) => boolean;

export function refuse(response: ServerResponse, status: number, code: string): true {
  response.writeHead(status).end(`<Error><Code>${code}</Code><Message>${code}.</Message></Error>`);
  return true;
}

/** Answers a listing with a page that is truncated and empty. */
export function emptyPage(response: ServerResponse, token: string): true {
  const next = token === '' ? '' : `<NextContinuationToken>${token}</NextContinuationToken>`;
  response.end(`<ListBucketResult><IsTruncated>true</IsTruncated>${next}</ListBucketResult>`);
  return true;
}

/** A small S3 server on loopback with one bucket. Like Google Cloud Storage, it refuses to delete an absent key. */
export class S3Mock {
  readonly objects: Map<string, Buffer> = new Map();
  readonly requests: IncomingMessage[] = [];
  fault: Fault | undefined;
  #parts: Buffer[] = [];
  readonly #server: Server;
  readonly #scheme: string;

  /** With a certificate and its key, it serves HTTPS. */
  constructor(tls?: { readonly cert: string; readonly key: string }) {
    this.#scheme = tls === undefined ? 'http' : 'https';
    this.#server = tls === undefined ? createServer() : createHttpsServer(tls);
    this.#server.on('request', (request, response) => {
      this.requests.push(request);
      buffer(request).then(
        (body) => this.fault?.(request, response) === true || this.#answer(request, body, response),
        () => response.destroy(),
      );
    });
  }

  /** Returns the environment of a client that can reach nothing else. */
  async start(): Promise<Record<string, string | undefined>> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
    const inherited = Object.keys(process.env).filter((name) => /^(AWS|FLOTILLA_S3)_/.test(name));
    return {
      ...Object.fromEntries(inherited.map((name) => [name, undefined])),
      AWS_ENDPOINT_URL: `${this.#scheme}://127.0.0.1:${(this.#server.address() as AddressInfo).port}`,
      AWS_ACCESS_KEY_ID: 'test-access-key',
      AWS_SECRET_ACCESS_KEY: 'test-secret-key',
      AWS_EC2_METADATA_DISABLED: 'true',
      AWS_CONFIG_FILE: devNull,
      AWS_SHARED_CREDENTIALS_FILE: devNull,
    };
  }

  close(): void {
    this.#server.close();
    this.#server.closeAllConnections();
  }

  #answer({ method, url = '', headers }: IncomingMessage, body: Buffer, response: ServerResponse): unknown {
    const { pathname, searchParams: query } = new URL(url, 'http://127.0.0.1');
    if (!pathname.startsWith('/bucket/')) return refuse(response, 404, 'NoSuchBucket');
    const key = pathname.slice('/bucket/'.length);
    if (key === '')
      return response.end(this.#listing(query.get('prefix') ?? '', query.get('start-after') ?? ''));
    if (query.has('uploads')) {
      this.#parts = [];
      return response.end('<Result><UploadId>1</UploadId></Result>');
    }
    if (query.has('uploadId')) {
      if (method === 'PUT') this.#parts[Number(query.get('partNumber')) - 1] = body;
      if (method === 'POST') this.objects.set(key, Buffer.concat(this.#parts));
      return response.setHeader('etag', '"part"').end(method === 'POST' ? '<Result></Result>' : '');
    }
    if (method === 'PUT') {
      this.objects.set(key, body);
      return response.end();
    }
    const object = this.objects.get(key);
    if (object === undefined) return refuse(response, 404, 'NoSuchKey');
    if (method === 'DELETE') {
      this.objects.delete(key);
      return response.writeHead(204).end();
    }
    const [first = 0, last = 0] = (headers.range?.match(/\d+/g) ?? []).map(Number);
    if (first >= object.length) return refuse(response, 416, 'InvalidRange');
    const bytes = object.subarray(first, last + 1);
    response.writeHead(206, {
      etag: `"${createHash('sha256').update(object.subarray(0, 64)).digest('hex')}"`,
      'content-range': `bytes ${first}-${first + bytes.length - 1}/${object.length}`,
    });
    return response.end(bytes);
  }

  #listing(prefix: string, after: string): string {
    const entries = [...this.objects].flatMap(([key, { length }]) => {
      if (!key.startsWith(prefix) || key <= after) return [];
      const end = key.indexOf('/', prefix.length);
      return end < 0
        ? `<Contents><Key>${key}</Key><Size>${length}</Size><LastModified>2020-01-01T00:00:00Z</LastModified></Contents>`
        : `<CommonPrefixes><Prefix>${key.slice(0, end + 1)}</Prefix></CommonPrefixes>`;
    });
    return `<ListBucketResult>${[...new Set(entries)].join('')}</ListBucketResult>`;
  }
}
