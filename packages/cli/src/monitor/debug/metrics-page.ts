import { get, type IncomingMessage, type RequestOptions } from 'node:http';
import { get as getSecurely } from 'node:https';
import { text } from 'node:stream/consumers';
import { normalizePem } from '@flotilla/base/internal/secret-text';
import type { PostQuantum } from '@flotilla/server/texts';
import { readTextFile } from '@flotilla/server/texts';

/** Fetches a store's metrics, which need no authentication. Uses TLS if a CA is given. */
export async function metricsPage(
  address: string,
  tlsCa: string | undefined,
  timeoutMs: number,
  postQuantum?: PostQuantum,
): Promise<string> {
  const signal = AbortSignal.timeout(timeoutMs);
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    const options: RequestOptions = { signal };
    const secure = {
      ...options,
      ca: tlsCa && normalizePem(readTextFile(tlsCa)),
      ...(postQuantum === 'require' ? { ecdhCurve: 'X25519MLKEM768', minVersion: 'TLSv1.3' as const } : {}),
      // Explicit, so that NODE_TLS_REJECT_UNAUTHORIZED cannot disable verification.
      rejectUnauthorized: true,
      // Store certificates contain no host names. Verifying the CA is enough for a public page.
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
  throw new Error(`${address} returned HTTP ${response.statusCode}`);
}
