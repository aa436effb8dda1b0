/** What the gateway and the commands share with stores: watched secrets, certificate checks and listening. */

export { NodeClock, NodeTimers, TlsIdentity } from '@flotilla/transport';
export { certificatePeriods, DAY_MS, expiryProblems } from './access/certificate-expiry.ts';
export { checkHandshake } from './access/handshake-check.ts';
export { SecretWatcher } from './access/secret-watcher.ts';
export { withIpv4Fallback } from './listen.ts';
