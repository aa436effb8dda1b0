import assert from 'node:assert/strict';
import { type IncomingMessage, request } from 'node:http';
import { type RequestOptions, request as requestTls } from 'node:https';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { Ajv2020 } from 'ajv/dist/2020.js';
import { describeApi } from '../../../packages/gateway/src/http/openapi.ts';
import { freePorts } from './resources.ts';
import { type Binary, testedBinary } from './running.ts';
import { Server } from './server.ts';

/** A client of the HTTP API that checks every reply against the OpenAPI description. */

export type Json = ReturnType<typeof JSON.parse>;

const ajv = new Ajv2020({ strict: false, validateFormats: false }).addSchema(describeApi(), 'api');

function conforms(name: string, part: string, type: string, value: unknown): boolean {
  return ajv.validate(
    `api#/paths/~1v1~1${name}/post/${part}/content/${type.replace('/', '~1')}/schema`,
    value,
  );
}

export function isDescribedRequest(name: string, body: unknown): boolean {
  return conforms(name, 'requestBody', 'application/json', body);
}

function checked(name: string, { statusCode, headers }: IncomingMessage, json: string): Json {
  const status = statusCode === 200 ? '200' : `${String(statusCode)[0]}XX`;
  const body = JSON.parse(json);
  const isValid = conforms(name, `responses/${status}`, String(headers['content-type']), body);
  assert(isValid, `${name}: ${ajv.errorsText()} in ${json.slice(0, 500)}`);
  return body;
}

export interface Stream extends Disposable {
  /** Reads on demand. Returns undefined at the end. */
  line(): Promise<Json>;
  /** Reads lines until they have this many events. */
  events(count: number): Promise<Json[]>;
}

async function* linesOf(response: IncomingMessage): AsyncGenerator<Json> {
  let rest = '';
  for await (const chunk of response.setEncoding('utf8')) {
    const lines = chunk.split('\n');
    lines[0] = rest + lines[0];
    rest = lines.pop() as string;
    for (const line of lines) yield checked('watch', response, line);
  }
}

export class HttpClient {
  readonly url: string;
  readonly #options: RequestOptions;

  constructor(url: string, options: RequestOptions = {}) {
    this.url = url;
    this.#options = options;
  }

  /** A string or a buffer is sent as it is. */
  open(name: string, body: unknown, options: RequestOptions = {}): Promise<IncomingMessage> {
    const headers = { 'content-type': 'application/json', ...this.#options.headers, ...options.headers };
    const send = this.url.startsWith('https') ? requestTls : request;
    return new Promise((resolve, reject) => {
      send(`${this.url}/v1/${name}`, { method: 'POST', ...this.#options, ...options, headers }, resolve)
        .on('error', reject)
        .end(typeof body === 'string' || body instanceof Buffer ? body : JSON.stringify(body));
    });
  }

  /** Returns the reply's fields, and its `status`. */
  async send(name: string, body: unknown, options?: RequestOptions): Promise<Json> {
    const response = await this.open(name, body, options);
    return { status: response.statusCode, ...checked(name, response, await text(response)) };
  }

  /** Rejects unless the request succeeds. */
  async call(name: string, body: unknown): Promise<Json> {
    const { status, ...reply } = await this.send(name, body);
    assert.equal(status, 200, `${name}: ${reply.error?.message}`);
    return reply;
  }

  async watch(body: object): Promise<Stream> {
    const response = await this.open('watch', body);
    assert.equal(response.statusCode, 200);
    const lines = linesOf(response);
    const line = async (): Promise<Json> => (await lines.next()).value;
    return {
      line,
      async events(count) {
        const events: Json[] = [];
        while (events.length < count) {
          const next = await line();
          assert.ifError(next.error);
          events.push(...next.events);
        }
        return events;
      },
      [Symbol.dispose]: () => void response.destroy(),
    };
  }
}

/** Sends a put with a body of spaces and `Connection: close`. Like many clients, it reads nothing until it has sent all. */
export async function upload(url: string, headers: object, bytes: number): Promise<Json> {
  const { hostname, port, host } = new URL(url);
  const all = {
    host,
    connection: 'close',
    'content-type': 'application/json',
    'content-length': bytes,
    ...headers,
  };
  const head = ['POST /v1/put HTTP/1.1', ...Object.entries(all).map((field) => field.join(': ')), '', ''];
  const socket = connect(Number(port), hostname).pause();
  await new Promise((resolve, reject) =>
    socket
      .on('error', reject)
      .write(head.join('\r\n') + ' '.repeat(bytes), (error) => (error ? reject(error) : resolve(0))),
  );
  const [start = '', json = ''] = (await text(socket)).split('\r\n\r\n');
  return { status: Number(start.split(' ')[1]), ...JSON.parse(json) };
}

export interface HttpServer {
  readonly url: string;
  readonly server: Server;
}

export async function startHttpGateway(
  endpoints: readonly string[],
  binary: Binary = testedBinary,
  ...flags: string[]
): Promise<HttpServer> {
  const address = `127.0.0.1:${await freePorts(1)}`;
  const server = new Server({
    id: 'gateway',
    binary,
    args: ['gateway', '--http', address, '--endpoints', endpoints.join(), ...flags],
  });
  await server.start();
  return { url: `${flags.includes('--listen-cert') ? 'https' : 'http'}://${address}`, server };
}
