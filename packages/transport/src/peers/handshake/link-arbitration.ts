import type { StoreId } from '@flotilla/base';
import type { Hello } from '@flotilla/wire';
import type { Link } from '../link.ts';
import type { Peer, Slot } from '../peer.ts';
import { DISCOVERY, isSameRun, type Rejection } from './hello.ts';

/** Why a new socket cannot become the link of a lane, and which existing links to probe. */
export interface LinkConflict {
  readonly rejection: Rejection;
  readonly probe: readonly Link[];
}

/**
 * Admits a different process only after the connected one stops responding. Either the old links are dead, or
 * two stores share an ID, which a takeover would hide. Processes with the same incarnation run on copies of
 * one volume and could vote twice in a term.
 */
export function checkProcessConflict(peer: Peer, hello: Hello): LinkConflict | undefined {
  const conflicting = peer.links.filter(
    ({ hello: known }) => known !== undefined && !isSameRun(known, hello),
  );
  if (conflicting.length === 0) return undefined;
  if (peer.incarnation === hello.incarnation) {
    const message =
      `${hello.storeId} connected from ${hello.address} while another process with the same data is connected; ` +
      'if both keep running, its volume was copied: stop one of them';
    return { rejection: { code: 'second-run', message }, probe: conflicting };
  }
  const message =
    `${hello.storeId} connected from ${hello.address} as incarnation ${hello.incarnation}, while incarnation ` +
    `${peer.incarnation} is connected; if both keep running, two stores have the same id: stop one of them`;
  return { rejection: { code: 'incarnation-busy', message }, probe: conflicting };
}

/**
 * The dial of the lower ID wins, both during and after its handshake. A crossing hello can arrive after the
 * link is up:
 * 1. s1 and s3 dial each other, and both send a hello.
 * 2. s3 receives s1's hello, drops its own dial and sends a welcome.
 * 3. s1 receives the welcome, and its link is up.
 * 4. s3's hello from step 1 reaches s1. If it replaced the link, no connection would remain.
 * The hello may also mean that the link is half-open, so s1 probes it.
 */
export function checkDuplicateDial(selfId: StoreId, slot: Slot): LinkConflict | undefined {
  if (selfId > slot.peer.storeId) return undefined;
  const { link, dial } = slot;
  if (link?.dialled) {
    const rejection: Rejection = {
      code: 'duplicate',
      message: 'the link that this store dialled takes precedence',
    };
    return { rejection, probe: [link] };
  }
  if (dial?.phase !== 'greeting') return undefined;
  return { rejection: { code: 'duplicate', message: 'a dial from this store is in progress' }, probe: [] };
}

/**
 * Whether a hello asks for a link to this store.
 *
 * A hello addressed to another store is treated as discovery and affects no link:
 * 1. s2 fails but stays in the config. s4 starts at its address, and s1 connects to s4.
 * 2. s1 dials s2 and reaches s4. If that replaced their link, every retry would disconnect them.
 */
export function requestsLink(selfId: StoreId, hello: Hello): boolean {
  return hello.lane !== DISCOVERY && hello.meantFor === selfId;
}

/**
 * Whether an uninitialized store must ignore a hello.
 *
 * An uninitialized store joins the first cluster that it learns of, so it must ignore accidental contact:
 * 1. A seed address of cluster A, or the address of a failed store of A, is reassigned to a new machine.
 * 2. A store starts there to bootstrap cluster B. A dials the address and sends its address book.
 *
 * The contact is not accidental if that address book lists an earlier incarnation of the store, whose entry
 * the store must supersede.
 */
export function isAccidentalContact(
  self: Pick<Hello, 'storeId' | 'incarnation' | 'clusterId'>,
  hello: Hello,
): boolean {
  if (self.clusterId !== '' || hello.clusterId === '' || requestsLink(self.storeId, hello)) return false;
  const entry = hello.addressBook.find(({ storeId }) => storeId === self.storeId);
  return entry === undefined || entry.incarnation === self.incarnation;
}

/** Rejects a welcome from a store other than the one dialled. */
export function validateDialledStore(slot: Slot, link: Link, welcome: Hello): Rejection | undefined {
  const { storeId } = slot.peer;
  if (welcome.storeId === storeId) return undefined;
  const message = `found ${welcome.storeId} at ${link.remoteAddress}, not ${storeId}: waiting for its new address`;
  return { code: 'wrong-store', message };
}
