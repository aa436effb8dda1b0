import { X509Certificate } from 'node:crypto';
import { formatRoundedDuration, quote } from '@flotilla/base';
import { certificateBlocks } from '@flotilla/base/internal/secret-text';
import type { StatusProblem } from '@flotilla/wire';

export const DAY_MS = 86_400_000;
const WARN_BEFORE_MS = 14 * DAY_MS;
/** Automatic issuers such as cert-manager renew a certificate when a third of its validity period is left. */
const OVERDUE_SHARE = 1 / 4;

/** A leaf, intermediate or CA certificate, and the file that holds it. */
export interface CertificatePeriod {
  readonly path: string;
  readonly subject: string;
  readonly isCa: boolean;
  readonly startsAtMs: number;
  readonly expiresAtMs: number;
}

/** Skips whatever is not a readable certificate. */
export function certificatePeriods(path: string, pem: string): CertificatePeriod[] {
  const blocks = certificateBlocks(pem);
  return blocks.flatMap((block) => {
    try {
      const { subject, subjectAltName, ca, validFrom, validTo } = new X509Certificate(block);
      // Despite its type, an empty subject is undefined.
      const name = subject?.replaceAll('\n', ', ') ?? subjectAltName ?? '';
      const period = { startsAtMs: Date.parse(validFrom), expiresAtMs: Date.parse(validTo) };
      return { path, subject: name, isCa: ca, ...period };
    } catch {
      return [];
    }
  });
}

/** Returns the certificates that expire within 14 days, earliest first. */
export function expiringSoon(all: readonly CertificatePeriod[], nowMs: number): CertificatePeriod[] {
  return all
    .filter(({ expiresAtMs }) => expiresAtMs - nowMs <= WARN_BEFORE_MS)
    .sort((left, right) => left.expiresAtMs - right.expiresAtMs);
}

/**
 * One finding for each certificate that expires soon. It is only advice until the renewal is overdue, so that a
 * cluster with short-lived certificates stays healthy. `owner` is a phrase such as `store s1`.
 */
export function expiryProblems(
  owner: string,
  all: readonly CertificatePeriod[],
  nowMs: number,
): StatusProblem[] {
  return expiringSoon(all, nowMs).map(({ path, subject, isCa, startsAtMs, expiresAtMs }) => {
    const leftMs = expiresAtMs - nowMs;
    const duration = formatRoundedDuration(Math.abs(leftMs));
    const when = leftMs > 0 ? `expires in ${duration}` : `expired ${duration} ago`;
    return {
      severity: leftMs < OVERDUE_SHARE * (expiresAtMs - startsAtMs) ? 'warning' : 'advice',
      what: `${isCa ? `the CA certificate ${quote(subject)}` : 'the certificate'} of ${owner} ${when}`,
      evidence: `${quote(subject)} in ${path} is valid until ${new Date(expiresAtMs).toISOString()}; connections that need it fail after that`,
      next: isCa
        ? 'rotate the CA, or remove it from the file if nothing uses it'
        : 'renew it and replace the file; no restart is needed',
      command: isCa ? '' : 'flotilla help cert',
    };
  });
}
