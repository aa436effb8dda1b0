import type { IncomingMessage } from 'node:http';
import { TLSSocket } from 'node:tls';
import type { Clock, Credential, LogSink, Socket } from '@flotilla/ports';
import type { Access } from '@flotilla/store';
import { type Refusal, senderOf, type TlsIdentity } from '@flotilla/transport';
import { distrustOf, trustedName } from '@flotilla/transport/internal/peer-trust';
import { type ClusterRole, closedRoleNotes } from '@flotilla/wire/internal/cluster-role';
import { INVALID_TOKENS } from '@flotilla/wire/internal/denials';
import { FailedAttempts } from './failed-attempts.ts';
import { routeOf } from './route-rules.ts';
import { type TokenList, tokenHash } from './tokens.ts';

export interface AuthenticatorOptions {
  /** Undefined without TLS. */
  readonly identity: (() => TlsIdentity) | undefined;
  /** Undefined without a token file. */
  readonly tokens: (() => TokenList) | undefined;
  readonly recoveryTokens?: TokenList | undefined;
  /** Whether a connection without TLS needs no credential, although the store has TLS. */
  readonly trustsPlaintext?: boolean;
  /** Returns undefined until the store has loaded its users and roles. */
  readonly accessOf: (client: Pick<Socket, 'credential' | 'remoteAddress'>) => Access | undefined;
  readonly clock: Clock;
  readonly log: LogSink;
}

/**
 * Authenticates requests by a store or client certificate of this cluster, or by a token, and applies the rule of
 * their path. Until access control is enabled, a store with neither TLS nor tokens accepts every request; the
 * settings allow that only on loopback or on a network declared trusted.
 */
export class Authenticator {
  readonly #options: AuthenticatorOptions;
  readonly #attempts = new FailedAttempts();

  constructor(options: AuthenticatorOptions) {
    this.#options = options;
  }

  /**
   * Returns the credential of a request. A token takes precedence over a certificate, so that a proxy can act for
   * its users and never lends them its own rights.
   */
  credentialOf(request: IncomingMessage): Credential {
    const { identity, tokens, recoveryTokens, trustsPlaintext } = this.#options;
    const name = identity && trustedName(request.socket, identity());
    const token = tokenOf(request);
    if (token !== undefined && recoveryTokens?.has(token) === true)
      return { kind: 'operator', id: 'recovery token', isTrusted: true };
    const isShared = token !== undefined && tokens?.().has(token) === true;
    const isOpen =
      identity === undefined
        ? tokens === undefined
        : trustsPlaintext === true && !(request.socket instanceof TLSSocket);
    const isTrusted = isShared || name !== undefined || isOpen;
    // A command in a store's container also sends the first token of the store's token file.
    if (name?.role === 'store' && (token === undefined || isShared))
      return { kind: 'operator', id: `certificate of store ${name.id}`, isTrusted };
    if (token !== undefined) return { kind: 'token', id: tokenHash(token), isTrusted };
    return name === undefined
      ? { kind: 'none', id: '', isTrusted }
      : { kind: 'certificate', id: name.id, isTrusted };
  }

  /** Logs an open connection that has lost its access with a change of its credential. */
  reportChange(socket: Socket, previous: Credential, request: IncomingMessage): void {
    const { identity, accessOf, log } = this.#options;
    const before = accessOf({ credential: previous, remoteAddress: socket.remoteAddress });
    if (before?.has('user') !== true || accessOf(socket)?.has('user') === true) return;
    const { socket: stream } = request;
    const hadCertificate = identity !== undefined && stream instanceof TLSSocket && stream.authorized;
    const why =
      hadCertificate && trustedName(stream, identity()) === undefined
        ? `its certificate ${distrustOf(stream, identity())}`
        : 'its token was removed from the token file';
    log.log('info', 'access-ended', { from: socket.remoteAddress, identity: before.identity, why });
  }

  userOf(request: IncomingMessage): string | undefined {
    return this.#accessOf(request, this.credentialOf(request))?.rights.user?.name;
  }

  /** Returns the rejection, or undefined if the request is allowed. */
  refusal(request: IncomingMessage): Refusal | undefined {
    const { name, rule } = routeOf(request.url);
    if (rule === 'open') return undefined;
    const credential = this.credentialOf(request);
    const access = this.#accessOf(request, credential);
    if (access === undefined) return { status: 503, text: 'the store is starting' };
    if (access.has(rule)) {
      // The store checks each request on a client's connection.
      const staleness = rule === 'user' ? undefined : access.staleness();
      return staleness === undefined ? undefined : { status: 503, text: staleness };
    }
    const text = access.deny(name, rule);
    if (access.has('user')) return { status: 403, text };
    if (credential.kind === 'none' && !credential.isTrusted)
      return { status: 401, text: 'authentication requires a token, or a certificate of this cluster' };
    const refusal = credential.isTrusted ? { status: 401, text } : this.#invalidToken(access.address);
    // A client takes a 401 as final, although the first store of a starting cluster may have missed a new credential.
    const doubt = rule === 'user' && credential.kind !== 'none' ? access.incompleteness() : undefined;
    return doubt === undefined ? refusal : { status: 503, text: `the credential is unknown, but ${doubt}` };
  }

  #accessOf({ socket }: IncomingMessage, credential: Credential): Access | undefined {
    return this.#options.accessOf({ credential, remoteAddress: socket.remoteAddress ?? '' });
  }

  /**
   * Returns the refusal of an invalid token, and blocks an address that sends many. Valid tokens are accepted even
   * from a blocked address, so that one stale client cannot lock out others behind it. Token entropy prevents
   * guessing; the block only limits log noise.
   */
  #invalidToken(remote: string): Refusal {
    const { clock, log } = this.#options;
    const sender = senderOf(remote) ?? 'this machine';
    const now = clock.monoMs();
    const waitMs = this.#attempts.waitMs(sender, now);
    if (waitMs > 0) {
      const text = `${INVALID_TOKENS} from this address: try again in ${Math.ceil(waitMs / 1000)} s`;
      return { status: 429, text };
    }
    this.#attempts.failed(sender, now);
    log.log('warn', 'token-wrong', { from: remote });
    return { status: 401, text: 'the token is not valid or has been revoked' };
  }
}

/** Tells a refused client that the cluster is closed, so that it does not take its credential for invalid. */
export function withRole(
  refusal: Refusal | undefined,
  role: ClusterRole['role'] = 'primary',
): Refusal | undefined {
  if (refusal === undefined || role === 'primary') return refusal;
  return { ...refusal, text: `${refusal.text} ${closedRoleNotes[role]}` };
}

/** A browser cannot add a header to a WebSocket request, so the console offers its token as a subprotocol, in hexadecimal. */
const TOKEN_PROTOCOL = /(?:^|[ ,])flotilla\.token\.([\da-f]+)/;

/** Extracts the console's token, a bearer token or a Basic auth password. The user name is ignored. */
function tokenOf({ url, headers }: IncomingMessage): string | undefined {
  const offered = url === '/console/live' && TOKEN_PROTOCOL.exec(headers['sec-websocket-protocol'] ?? '');
  if (offered) return Buffer.from(offered[1] as string, 'hex').toString('latin1');
  const [scheme = '', value = ''] = (headers.authorization ?? '').split(' ');
  if (value === '') return undefined;
  if (scheme.toLowerCase() === 'bearer') return value;
  if (scheme.toLowerCase() !== 'basic') return undefined;
  const pair = Buffer.from(value, 'base64').toString('latin1');
  return pair.slice(pair.indexOf(':') + 1);
}
