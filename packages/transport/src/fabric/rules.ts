import type { StoreId } from '@flotilla/base';
import type { Hello } from '@flotilla/wire';
import { DISCOVERY, isSameRun, type Verdict } from './greeting.ts';
import type { Link } from './link.ts';
import type { Peer, Slot } from './peer.ts';

/** Why another socket may not become the link of a lane, and the links to ask for a sign of life now. */
export interface Ruling {
  readonly verdict: Verdict;
  readonly probe: readonly Link[];
}

/**
 * Another process gets in only once the old one fails to answer: either the links of its former life are dead, or
 * two stores run under one id, which a takeover would only hide. With the same incarnation they run on copies of
 * one volume, and the second would vote again where the first has voted.
 */
export function ruleOnRun(peer: Peer, hello: Hello): Ruling | undefined {
  const rivals = peer.links.filter(({ hello: known }) => known !== undefined && !isSameRun(known, hello));
  if (rivals.length === 0) return undefined;
  if (peer.incarnation === hello.incarnation) {
    const message =
      `${hello.storeId} connected from ${hello.address} while another process with the same data is connected; ` +
      'if both keep running, its volume was copied: stop one of them';
    return { verdict: { code: 'second-run', message }, probe: rivals };
  }
  const message =
    `${hello.storeId} connected from ${hello.address} as incarnation ${hello.incarnation}, while incarnation ` +
    `${peer.incarnation} is connected; if both keep running, two stores have the same id: stop one of them`;
  return { verdict: { code: 'incarnation-busy', message }, probe: rivals };
}

/**
 * The dial of the lower id stays, while it is under way and afterwards. A hello that crossed it may arrive
 * late, when the link is up already and the other side has long dropped that dial:
 * 1. s1 and s3 dial each other; both say hello.
 * 2. s3 hears s1's hello, drops its own dial and answers welcome.
 * 3. s1 hears the welcome: its link is up.
 * 4. s3's hello of step 1 arrives at s1. If it replaced the link, nothing would be left.
 * It may also mean that s3 lost the link without a sign, so s1 checks the link that it keeps.
 */
export function ruleOnDuplicate(selfId: StoreId, slot: Slot): Ruling | undefined {
  if (selfId > slot.peer.storeId) return undefined;
  const { link, dial } = slot;
  if (link?.dialled) {
    const verdict: Verdict = { code: 'duplicate', message: 'the link that this store dialled stays' };
    return { verdict, probe: [link] };
  }
  if (dial?.phase !== 'greeting') return undefined;
  return { verdict: { code: 'duplicate', message: 'the dial of this store is under way' }, probe: [] };
}

/**
 * A hello that is meant for another store gets the address book, as that to a seed does, and touches no link:
 * 1. s2 dies and stays in the config; s4 starts at its address, and s1 links to s4.
 * 2. s1 dials s2 and reaches s4. If that replaced their link, s1 would then leave the new one, at every try.
 */
export function asksForLink(selfId: StoreId, hello: Hello): boolean {
  return hello.lane !== DISCOVERY && hello.meantFor === selfId;
}

/**
 * A blank store joins the first cluster that it meets, so it must not meet one by chance:
 * 1. A seed of cluster A, or the address of a dead store of A, is given to a new machine.
 * 2. A blank store starts there that is to found cluster B. A asks at that address, and shows its address book.
 *
 * It is no chance if that book has a former life of the store, whose version the new address has to beat.
 */
export function isStray(self: Pick<Hello, 'storeId' | 'incarnation' | 'clusterId'>, hello: Hello): boolean {
  if (self.clusterId !== '' || hello.clusterId === '' || asksForLink(self.storeId, hello)) return false;
  const line = hello.addressBook.find(({ storeId }) => storeId === self.storeId);
  return line === undefined || line.incarnation === self.incarnation;
}

/** Whether the store that answered is the one that was dialled. */
export function judgeStore(slot: Slot, link: Link, welcome: Hello): Verdict | undefined {
  const { storeId } = slot.peer;
  if (welcome.storeId === storeId) return undefined;
  const message = `at ${link.remoteAddress} is ${welcome.storeId}, not ${storeId}: waiting to hear where it is`;
  return { code: 'wrong-store', message };
}
