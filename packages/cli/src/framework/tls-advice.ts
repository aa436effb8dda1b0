import { statSync } from 'node:fs';
import { isIP } from 'node:net';
import { connect } from 'node:tls';
import { formatList } from '@flotilla/base';
import { certificatePeriods } from '@flotilla/server/endpoint';
import { parseAddress, readTextFile } from '@flotilla/server/texts';
import type { Access, Globals } from './globals.ts';

/** Reduces a failure to connect to its one cause in the TLS settings, and names the flag that corrects it. */

const PROBE_MS = 2_000;
const HANG_UP = 'it may require TLS';

/** What the client's errors tell about a failure to connect. */
interface Details {
  /** `ADDRESS: REASON` for each endpoint. */
  readonly reasons?: readonly string[];
  /** The members of `tls` that are invalid. */
  readonly inputs?: readonly ('ca' | 'cert' | 'key')[];
}

type DetailedError = Error & { readonly details?: Details };

/** Returns undefined if TLS is not the cause. */
export async function tlsAdvice(error: DetailedError, globals: Globals): Promise<string | undefined> {
  const { access, timeoutMs } = globals;
  const cause = error.cause as DetailedError | undefined;
  if (cause?.details?.inputs !== undefined) {
    const files = { ca: access.tlsCa, cert: access.tlsCert, key: access.tlsKey };
    const flags = cause.details.inputs.map((input) => `--tls-${input} ${files[input] ?? '(not set)'}`);
    return `${formatList(flags)}: ${cause.message}`;
  }
  const endpoints = (error.details?.reasons ?? []).map((text) => {
    const at = text.indexOf(': ');
    return { address: text.slice(0, at), reason: text.slice(at + 2) };
  });
  for (const { address, reason } of endpoints) {
    const advice = adviceFor(address, reason, access);
    if (advice !== undefined) return advice;
  }
  const silent = endpoints.find(({ reason }) => reason.includes(HANG_UP));
  if (access.tlsCa !== undefined || silent === undefined) return undefined;
  return (await speaksTls(silent.address, Math.min(timeoutMs, PROBE_MS)))
    ? `${silent.address} requires TLS: set --tls-ca or FLOTILLA_TLS_CA to the CA certificate of the cluster`
    : undefined;
}

function adviceFor(address: string, reason: string, access: Access): string | undefined {
  const { tlsCa, tlsCert, tlsPostQuantum } = access;
  if (reason.includes('no TLS at the other end'))
    return `${address} does not use TLS: omit --tls-ca and the other --tls flags, and unset the FLOTILLA_TLS_* variables`;
  if (reason.includes('not issued by a trusted CA'))
    return `the certificate of ${address} was not issued by a CA in ${tlsCa}: set --tls-ca to the root CA certificate of this cluster, or complete the chain in the store's --tls-cert`;
  if (/certificate (has expired|is not yet valid)/.test(reason))
    return `${address}: ${reason}: check the clock of this machine, and renew the store's --tls-cert or the CA in --tls-ca`;
  if (reason.includes('its certificate identifies'))
    return `${address}: ${reason}: check --endpoints${tlsCert === undefined ? '' : ', or set --tls-cert to a certificate of that cluster'}`;
  if (reason.includes('no TLS algorithm in common') && tlsPostQuantum === 'require')
    return `${address} offers no post-quantum key exchange: upgrade it, or omit --tls-post-quantum require`;
  if (!reason.includes('authentication requires a token')) return undefined;
  if (tlsCert === undefined)
    return `${address} requires a credential: set --token-file, or --tls-cert and --tls-key`;
  return `${address} refused --tls-cert ${tlsCert}: ${whyRefused(tlsCert)}`;
}

function whyRefused(path: string): string {
  // A pipe has been read already.
  const [own] = statSync(path).isFile() ? certificatePeriods(path, readTextFile(path)) : [];
  return own !== undefined && own.expiresAtMs < Date.now()
    ? `it expired at ${new Date(own.expiresAtMs).toISOString()}. Renew it with flotilla cert renew`
    : "it must be valid for a TLS client, and issued by a CA in the store's --tls-ca";
}

/** A store closes a connection without TLS silently, so only a handshake shows that it has TLS. Nothing else is sent. */
function speaksTls(address: string, timeoutMs: number): Promise<boolean> {
  const { host, port } = parseAddress(address);
  const servername = isIP(host) === 0 ? host : undefined;
  const socket = connect({ host, port, servername, rejectUnauthorized: false, timeout: timeoutMs });
  return new Promise<boolean>((resolve) => {
    socket.on('secureConnect', () => resolve(true));
    for (const event of ['error', 'timeout', 'close']) socket.on(event, () => resolve(false));
  }).finally(() => socket.destroy());
}
