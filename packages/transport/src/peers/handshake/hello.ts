import { isStoreId, KEEP_PROCESSES_ADVICE, type StoreId } from '@flotilla/base';
import { Lane } from '@flotilla/ports';
import { type AddressEntry, type Hello, isRecoveredFrom, libraryProtocol, Role } from '@flotilla/wire';

/**
 * Pure validation of peer handshakes. A rejected peer receives only a code; the rejecting store logs the
 * details.
 */

/** Lane number in the hello of a store that only wants the address book: the socket carries nothing else. */
export const DISCOVERY = 255;

export interface LocalIdentity {
  readonly storeId: StoreId;
  readonly incarnation: string;
  readonly run: number;
  readonly clusterId: string;
  readonly formats: readonly [number, number];
  readonly isMigrating: boolean;
  readonly protocol: { readonly min: number; readonly max: number };
}

type RefusalCode =
  | 'wrong-role'
  | 'wrong-protocol'
  | 'wrong-format'
  | 'bad-store-id'
  | 'self-connection'
  | 'store-id-twice'
  | 'wrong-cluster'
  /** The peer's cluster was recovered from a lost quorum without the peer's data directory. */
  | 'cluster-recovered'
  | 'wrong-lane'
  | 'wrong-store'
  | 'wrong-certificate'
  /** The peer's own dial is in progress and takes precedence. */
  | 'duplicate'
  /** Another incarnation of that store still has a link; it is being checked. */
  | 'incarnation-busy'
  /** One of the two stores runs on a rolled-back or cloned data directory. */
  | 'lineage-conflict'
  /** The two stores run on copies of one data directory; their peers decide between them. */
  | 'directory-copy'
  /** Another process with the same data is still responding. */
  | 'second-run';

export interface Rejection {
  readonly code: RefusalCode;
  /** For the local log only. */
  readonly message: string;
}

export function makeHello(
  self: LocalIdentity,
  lane: number,
  meantFor: StoreId,
  book: readonly AddressEntry[],
): Hello {
  const own = book.find((entry) => entry.storeId === self.storeId);
  return {
    role: Role.peer,
    protocolMin: self.protocol.min,
    protocolMax: self.protocol.max,
    formatMin: self.formats[0],
    formatMax: self.formats[1],
    clusterId: self.clusterId,
    storeId: self.storeId,
    incarnation: self.incarnation,
    run: self.run,
    address: own?.address ?? '',
    lane,
    meantFor,
    addressBook: book,
  };
}

/** Returns the reason to reject the peer, or undefined if its hello is acceptable. */
export function validateHello(
  self: LocalIdentity,
  theirs: Hello,
  lane: number | undefined,
): Rejection | undefined {
  if (theirs.role !== Role.peer) {
    return { code: 'wrong-role', message: 'a client connected to /peer: clients must use /client' };
  }
  if (isLibrary(theirs.protocolMin) !== isLibrary(self.protocol.min)) {
    const message = 'a store and a node of flotilla/raft cannot be peers: check the addresses of both';
    return { code: 'wrong-protocol', message };
  }
  const [formatMin, formatMax] = self.formats;
  if (theirs.formatMax < formatMin || theirs.formatMin > formatMax) {
    const message =
      `it accepts formats ${theirs.formatMin}-${theirs.formatMax}, this store ${formatMin}-${formatMax}: ` +
      `upgrade the binary of ${theirs.formatMax < formatMin ? 'that' : 'this'} store`;
    return { code: 'wrong-format', message };
  }
  // That peer may serve clients at the older format, and would send them to the groups that this store leads.
  if (self.isMigrating && theirs.formatMin < formatMin) {
    const message =
      `it runs version 0.8.0 in a cluster that has not reached format ${formatMin}: stop all stores and start them ` +
      'with this version, or return this store to 0.8.0 and run flotilla upgrade finalize first';
    return { code: 'wrong-format', message };
  }
  if (theirs.protocolMax < self.protocol.min || theirs.protocolMin > self.protocol.max) {
    const message =
      `it speaks protocols ${theirs.protocolMin}-${theirs.protocolMax}, this store ${self.protocol.min}-` +
      `${self.protocol.max}: upgrade one release at a time`;
    return { code: 'wrong-protocol', message };
  }
  if (!isStoreId(theirs.storeId) || theirs.incarnation === '') {
    return { code: 'bad-store-id', message: 'its store id or incarnation is invalid' };
  }
  return validateIdentity(self, theirs, lane);
}

function isLibrary(protocol: number): boolean {
  return protocol >= libraryProtocol.min;
}

/** Checks that the hello names the same store as the certificate. `proven` is undefined without TLS. */
export function validateCertificate(theirs: Hello, proven: StoreId | undefined): Rejection | undefined {
  if (proven === undefined || proven === theirs.storeId) return undefined;
  const message =
    `it claims to be ${theirs.storeId}, but its certificate identifies ${proven}: give each store ` +
    'its own certificate';
  return { code: 'wrong-certificate', message };
}

function validateIdentity(
  self: LocalIdentity,
  theirs: Hello,
  lane: number | undefined,
): Rejection | undefined {
  if (isRecoveredFrom(self.clusterId, theirs.clusterId)) {
    const message =
      `${theirs.storeId} runs on a data directory from before the recovery: save any records that you need from it, ` +
      `confirm that the other stores have a quorum, and only then restart it with an empty one. ${KEEP_PROCESSES_ADVICE}`;
    return { code: 'cluster-recovered', message };
  }
  if (self.clusterId !== '' && theirs.clusterId !== '' && self.clusterId !== theirs.clusterId) {
    const message =
      `${theirs.storeId} belongs to cluster ${theirs.clusterId}, this store to ${self.clusterId}: check the ` +
      'addresses given with --join, and that neither data directory comes from another cluster';
    return { code: 'wrong-cluster', message };
  }
  if (theirs.storeId === self.storeId) {
    if (isSameRun(theirs, self)) {
      return { code: 'self-connection', message: 'the address leads back to this store' };
    }
    if (theirs.incarnation === self.incarnation) {
      const message = `a store at ${theirs.address} runs on a copy of the data of this one: stop one of them`;
      return { code: 'second-run', message };
    }
    const message =
      `a store at ${theirs.address} has the id ${self.storeId} too (incarnation ${theirs.incarnation}, here ` +
      `${self.incarnation}): stop one of them and give it an id of its own`;
    return { code: 'store-id-twice', message };
  }
  const laneMatches =
    lane === undefined ? theirs.lane <= Lane.bulk || theirs.lane === DISCOVERY : theirs.lane === lane;
  if (!laneMatches)
    return {
      code: 'wrong-lane',
      message: `it requested lane ${theirs.lane}, which is unknown or unexpected`,
    };
  return undefined;
}

/** Returns whether both identities belong to the same process run. */
export function isSameRun(
  left: Pick<Hello, 'incarnation' | 'run'>,
  right: Pick<Hello, 'incarnation' | 'run'>,
): boolean {
  return left.incarnation === right.incarnation && left.run === right.run;
}

export function laneName(lane: number): string {
  if (lane === Lane.consensus) return 'consensus';
  return lane === Lane.bulk ? 'bulk' : 'discovery';
}
