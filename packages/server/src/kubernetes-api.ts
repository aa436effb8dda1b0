import { readFile } from 'node:fs/promises';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { join } from 'node:path';

const TIMEOUT_MS = 3_000;
/** Kubernetes stores objects of at most 1.5 MiB, which are larger as JSON. */
const RESPONSE_BYTES_MAX = 8 * 1024 * 1024;

/**
 * Reads a Kubernetes object, or changes it by a JSON merge patch. `credentials` is a directory with the files `ca.crt`
 * and `token`. Each request reads them, because the kubelet rotates the token.
 */
export async function callKubernetes<T>(url: URL, credentials: string, patch?: object): Promise<T> {
  const ca = await readFile(join(credentials, 'ca.crt'));
  const token = await readFile(join(credentials, 'token'), 'utf8');
  const method = patch === undefined ? 'GET' : 'PATCH';
  const headers = { authorization: `Bearer ${token.trim()}`, 'content-type': 'application/merge-patch+json' };
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  const explain = (error: unknown): never => {
    if (!signal.aborted) throw error;
    throw new Error(
      `${url.host} did not respond within ${TIMEOUT_MS} ms: check the API server and the network policies`,
    );
  };
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    request(url, { method, ca, headers, signal, agent: false }, resolve)
      .on('error', reject)
      .end(JSON.stringify(patch));
  }).catch(explain);
  const body = parse(await readBody(response).catch(explain));
  if (response.statusCode === 200) {
    if (body?.metadata !== undefined) return body as T;
    throw new Error('the response is not a Kubernetes object: check the URL of the API server');
  }
  const reason = body?.message ?? 'check the API server and the permissions of the service account';
  throw new Error(`status ${response.statusCode}: ${reason}`);
}

async function readBody(response: AsyncIterable<Buffer>): Promise<string> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of response) {
    bytes += chunk.length;
    if (bytes > RESPONSE_BYTES_MAX)
      throw new Error('the response is too large: check the URL of the API server');
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString();
}

function parse(body: string): { readonly metadata?: object; readonly message?: string } | undefined {
  try {
    return JSON.parse(body);
  } catch {
    return undefined;
  }
}
