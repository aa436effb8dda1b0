import { readFileSync } from 'node:fs';
import { get, type IncomingMessage, type RequestOptions } from 'node:http';
import { get as getSecurely } from 'node:https';
import { text } from 'node:stream/consumers';

/** Reads the metrics page of a store, which every store answers to everybody. With an authority it speaks TLS. */
export async function metricsPage(
  address: string,
  tlsCa: string | undefined,
  timeoutMs: number,
): Promise<string> {
  const signal = AbortSignal.timeout(timeoutMs);
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    const options: RequestOptions = { signal };
    const secure = {
      ...options,
      ca: tlsCa && readFileSync(tlsCa),
      // The default yields to NODE_TLS_REJECT_UNAUTHORIZED.
      rejectUnauthorized: true,
      // Certificates of stores name no hosts. One of the cluster's authority is enough for a page that is no secret.
      checkServerIdentity: () => undefined,
    };
    const request =
      tlsCa === undefined
        ? get(`http://${address}/metrics`, options, resolve)
        : getSecurely(`https://${address}/metrics`, secure, resolve);
    request.on('error', reject);
  });
  const page = await text(response);
  if (response.statusCode === 200) return page;
  throw new Error(`${address} answered with status ${response.statusCode}`);
}
