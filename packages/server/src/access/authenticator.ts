import type { IncomingMessage } from 'node:http';
import type { Clock, LogSink } from '@flotilla/ports';
import { provenName, type Refusal, senderOf, type TlsIdentity } from '@flotilla/transport';
import { FailedAttempts } from './failed-attempts.ts';
import type { TokenList } from './tokens.ts';

export interface AuthenticatorOptions {
  /** Undefined without TLS. */
  readonly identity: (() => TlsIdentity) | undefined;
  /** Undefined without a token file. */
  readonly tokens: (() => TokenList) | undefined;
  readonly clock: Clock;
  readonly log: LogSink;
}

/**
 * Authenticates requests by a store or client certificate of this cluster, or by a token. A store with
 * neither TLS nor tokens accepts every request; the settings allow that only on loopback or on a network
 * declared trusted.
 */
export class Authenticator {
  readonly #options: AuthenticatorOptions;
  readonly #attempts = new FailedAttempts();

  constructor(options: AuthenticatorOptions) {
    this.#options = options;
  }

  /** Returns the rejection, or undefined if the request is authenticated. */
  refusal(request: IncomingMessage): Refusal | undefined {
    const { identity, tokens, clock, log } = this.#options;
    if (identity === undefined && tokens === undefined) return undefined;
    const own = identity?.().name;
    if (own !== undefined && provenName(request.socket)?.cluster === own.cluster) return undefined;
    const needed =
      tokens === undefined ? 'a certificate of this cluster' : 'a token, or a certificate of this cluster';
    const given = tokenOf(request);
    if (given === undefined || tokens === undefined)
      return { status: 401, text: `authentication requires ${needed}` };
    // Accept valid tokens even from a blocked address, so that one stale client cannot lock out others behind
    // it. Token entropy prevents guessing; the block only limits log noise.
    if (tokens().has(given)) return undefined;
    const remote = request.socket.remoteAddress ?? '';
    const sender = senderOf(remote) ?? 'this machine';
    const now = clock.monoMs();
    const waitMs = this.#attempts.waitMs(sender, now);
    if (waitMs > 0) {
      const text = `too many invalid tokens from this address: try again in ${Math.ceil(waitMs / 1000)} s`;
      return { status: 429, text };
    }
    this.#attempts.failed(sender, now);
    log.log('warn', 'token-wrong', { from: remote });
    return { status: 401, text: 'the token is not valid or has been revoked' };
  }
}

/** Extracts a bearer token or a Basic auth password. The user name is ignored. */
function tokenOf({ headers }: IncomingMessage): string | undefined {
  const [scheme = '', value = ''] = (headers.authorization ?? '').split(' ');
  if (value === '') return undefined;
  if (scheme.toLowerCase() === 'bearer') return value;
  if (scheme.toLowerCase() !== 'basic') return undefined;
  const pair = Buffer.from(value, 'base64').toString('latin1');
  return pair.slice(pair.indexOf(':') + 1);
}
