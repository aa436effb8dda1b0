import { existsSync } from 'node:fs';
import { isIPv6 } from 'node:net';
import { quote, UsageError } from '@flotilla/base';
import { tokenLines } from '@flotilla/base/internal/secret-text';
import { expandPath, resolvePath } from './paths.ts';

export { durationText, parseDuration } from '@flotilla/base';
export { ignoreInGit } from '@flotilla/storage/internal/ignored-directory';
export { mkdirCause } from './mkdir-cause.ts';
export { checkPath } from './path-mistakes.ts';
export { resolveDataPath, resolvePath, VARIABLE } from './paths.ts';
export { PROCESSES_MAX, processDirectories, processId } from './process-names.ts';
export { readTextFile } from './text-file.ts';

/**
 * Parsers for durations, sizes, addresses and tokens. Each throws a {@link UsageError} that describes the
 * expected syntax.
 */

const sizes: Readonly<Record<string, number>> = {
  TiB: 2 ** 40,
  TB: 1e12,
  GiB: 2 ** 30,
  GB: 1e9,
  MiB: 2 ** 20,
  MB: 1e6,
  KiB: 2 ** 10,
  KB: 1e3,
  B: 1,
};

/** `16MB`, `64KiB`, `1.5GB`, `100B`, or `2Gi` and `500M` as in Kubernetes, in bytes. A number without a unit is refused. */
export function parseBytes(text: string): number {
  const match = /^(\d+(?:\.\d+)?)([KMGT]i?)?B$/i.exec(text.trim().replace(/([KMGT]i?|k)$/, '$1B'));
  const unit = Object.keys(sizes).find((name) => name.toLowerCase() === `${match?.[2] ?? ''}b`.toLowerCase());
  const bytes =
    match === null ? Number.NaN : Math.round(Number(match[1]) * (sizes[unit as string] as number));
  if (!Number.isSafeInteger(bytes)) {
    throw new UsageError(
      `${quote(text)} is not a size: write a number and B, KB, KiB, MB, MiB, GB, GiB, TB or TiB`,
      {
        text,
      },
    );
  }
  return bytes;
}

/** The exact inverse of {@link parseBytes}, using the largest unit that divides the value. */
export function sizeText(bytes: number): string {
  for (const [unit, size] of Object.entries(sizes)) {
    if (bytes >= size && bytes % size === 0) return `${bytes / size}${unit}`;
  }
  return `${bytes}B`;
}

const DEFAULT_PORT = 7401;
export const DEFAULT_HOST = '127.0.0.1';

export interface HostPort {
  readonly host: string;
  readonly port: number;
}

function isHost(text: string): boolean {
  if (text.length < 1 || text.length > 253) return false;
  return /^[A-Za-z0-9_](?:[A-Za-z0-9._-]*[A-Za-z0-9_.])?$/.test(text);
}

function badAddress(text: string, why: string): UsageError {
  return new UsageError(`${quote(text)} is not an address: ${why}. Write host:port, like 127.0.0.1:7401`, {
    text,
  });
}

function port(text: string, whole: string): number {
  const number = Number(text);
  if (/^\d{1,5}$/.test(text) && number <= 65_535) return number;
  throw badAddress(whole, `${quote(text)} is not a port (0 to 65535)`);
}

/** Accepts `7401`, `:7401`, `host`, `host:7401`, `[::1]:7401` and `::1`. */
export function parseAddress(text: string): HostPort {
  const trimmed = text.trim();
  if (/^\d+$/.test(trimmed)) return { host: DEFAULT_HOST, port: port(trimmed, text) };
  const bracketed = /^\[([0-9A-Fa-f:.%]+)\](?::(.*))?$/.exec(trimmed);
  if (bracketed !== null) {
    const digits = bracketed[2];
    return {
      host: bracketed[1] as string,
      port: digits === undefined ? DEFAULT_PORT : port(digits, text),
    };
  }
  const colons = trimmed.split(':').length - 1;
  if (colons > 1) {
    if (isIPv6(trimmed)) return { host: trimmed, port: DEFAULT_PORT };
    throw badAddress(text, 'it has more than one colon');
  }
  const [host = '', digits] = trimmed.split(':');
  if (host === '' && digits !== undefined) return { host: DEFAULT_HOST, port: port(digits, text) };
  if (!isHost(host))
    throw badAddress(text, host === '' ? 'it is empty' : `${quote(host)} is not a host name`);
  return { host, port: digits === undefined ? DEFAULT_PORT : port(digits, text) };
}

export function addressText({ host, port: number }: HostPort): string {
  return host.includes(':') ? `[${host}]:${number}` : `${host}:${number}`;
}

/** Normalizes a comma-separated address list with an optional `flotilla://` prefix. */
export function parseAddresses(text: string): string[] {
  const list = text.trim().replace(/^flotilla:\/\//, '');
  const parts = list.replace(/\/$/, '').split(',');
  return parts.map((part) => addressText(parseAddress(part)));
}

/** True when only this machine can reach the host. */
export function isLoopback(host: string): boolean {
  return host === 'localhost' || host === '::1' || /^127(?:\.\d{1,3}){3}$/.test(host);
}

/** True for `0.0.0.0` and `::`, which can be bound but not advertised. */
export function isWildcard(host: string): boolean {
  return host === '0.0.0.0' || host === '::' || host === '0:0:0:0:0:0:0:0';
}

const TOKEN_CHARACTERS_MIN = 16;
/** Keeps a request within the HTTP header size limit. */
const TOKEN_CHARACTERS_MAX = 1024;
const TOKENS_MAX = 64;

/**
 * Parses one token per line, skipping empty lines and # comments. Multiple tokens allow rotation without a
 * restart.
 */
export function parseTokens(text: string): string[] {
  const tokens = tokenLines(text).map(({ token, line }) => {
    const isRight = /^[\x21-\x7e]+$/.test(token) && token.length >= TOKEN_CHARACTERS_MIN;
    if (isRight && token.length <= TOKEN_CHARACTERS_MAX) return token;
    // Never quote the line, which would leak a secret into the log.
    throw new UsageError(
      `line ${line} is not a valid token: use ${TOKEN_CHARACTERS_MIN} to ${TOKEN_CHARACTERS_MAX} printable ASCII ` +
        'characters without spaces, like the output of "openssl rand -hex 32"',
    );
  });
  if (tokens.length > 0 && tokens.length <= TOKENS_MAX) return tokens;
  throw new UsageError(`the file holds ${tokens.length} tokens: provide 1 to ${TOKENS_MAX}, one per line`);
}

export type PostQuantum = 'prefer' | 'require';

export function parsePostQuantum(text: string): PostQuantum {
  if (text === 'prefer' || text === 'require') return text;
  throw new UsageError(`${quote(text)} is neither prefer nor require`);
}

/** Rejects a secret passed in place of its path, because file errors would print it. */
export function parseSecretPath(text: string): string {
  const advice = 'write it to a file and pass the path';
  if (text.trimEnd().includes('\n') || text.includes('-----BEGIN')) {
    throw new UsageError(`this looks like file contents rather than a path: ${advice}`);
  }
  if (!mayBeToken(text) || existsSync(expandPath(text))) return resolvePath(text);
  throw new UsageError(
    `there is no such file, and the name is hidden because it may be a token: if so, ${advice}`,
  );
}

/**
 * Whether a text looks like a token instead of a path. A long path normally has a slash or an extension. Base64 can
 * contain slashes too, but usually ends in `=`.
 */
function mayBeToken(text: string): boolean {
  return text.length >= TOKEN_CHARACTERS_MIN && (!/[./\\]/.test(text) || /=["'\s]*$/.test(text));
}

export { nearest } from '@flotilla/base';
