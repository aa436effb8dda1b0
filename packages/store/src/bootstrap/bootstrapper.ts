import { DecodeError, type StoreId } from '@flotilla/base';
import type { Host } from '@flotilla/host';
import { Lane, type LogSink, type PeerLinks, type Random } from '@flotilla/ports';
import { FrameKind, type ReplicaPlace, readReplicas, writeReplicas } from '@flotilla/wire';
import { message, struct, text16, type ValueOf } from '@flotilla/wire/layout';
import type { Contact, JoinCheck } from './join-check.ts';

/** The controller's initial membership. It is announced until the first config supersedes it. */
export const announcementMessage = message(
  struct({ clusterId: text16(64), members: { bytesMin: 1, write: writeReplicas, read: readReplicas } }),
);
type Announcement = ValueOf<typeof announcementMessage>;

export interface BootstrapperOptions {
  readonly storeId: StoreId;
  readonly incarnation: string;
  readonly bootstrap: readonly StoreId[] | undefined;
  readonly joinCheck: JoinCheck;
  readonly host: Host;
  readonly links: PeerLinks;
  readonly random: Random;
  readonly log: LogSink;
  readonly clusterId: () => string;
  /** 0 while no config is known. */
  readonly configNumber: () => number;
  /** Persists the cluster ID of an empty store, then calls back. */
  readonly adopt: (clusterId: string, done: () => void) => void;
}

const CONTROLLER = { gid: 0, incarnation: 0 };
/** Ticks without a config after which a bootstrap interrupted by a crash is resumed. */
const RESUME_TICKS = 60;

/**
 * Bootstraps or joins a cluster. The first store in the sorted `--bootstrap` list starts the bootstrap once
 * all listed stores are connected and empty. It announces the cluster ID and the members with their
 * incarnations. A member creates its controller replica only if its incarnation matches, so a wiped store can
 * never vote under its old Raft ID. Any other empty store joins the first cluster that it connects to,
 * unless its own list names other founders.
 *
 * The cluster ID is persisted before anything else, so a store may crash between storing the ID and creating
 * its replica, and the others may have joined by then. Two rules recover from that:
 *
 * 1. Every store with a controller replica repeats the announcement until it has a config, even to members
 *    that have joined.
 * 2. The first store restarts the bootstrap if it did not join, receives no config for a while, and sees no
 *    cluster member outside the list. If the cluster does exist, its members ignore the new replica, because
 *    the incarnation does not match.
 */
export class Bootstrapper {
  readonly acceptsFrames = 'always';
  readonly #options: BootstrapperOptions;
  #adopting = false;
  #creating = false;
  /** The cluster ID was adopted during this process run. */
  #joined = false;
  #idleTicks = 0;

  constructor(options: BootstrapperOptions) {
    this.#options = options;
  }

  tick(): void {
    const { host, clusterId, configNumber } = this.#options;
    if (this.#adopting || this.#creating) return;
    const replica = host.replica(0);
    if (replica !== undefined) {
      // Once a config exists, membership may change and empty stores join through the config.
      if (configNumber() === 0) this.#announce({ clusterId: clusterId(), members: replica.members });
      return;
    }
    if (clusterId() === '') {
      this.#joinAny();
    } else if (++this.#idleTicks < RESUME_TICKS || configNumber() > 0) {
      return;
    }
    if (!this.#joined) this.#bootstrap();
  }

  onFrame(from: StoreId, kind: number, body: Uint8Array): boolean {
    if (kind !== FrameKind.founding) return false;
    const { clusterId, members } = announcementMessage.decode(body);
    if (clusterId === '' || !members.some((member) => member.storeId === from)) {
      throw new DecodeError('a bootstrap announcement does not name its sender');
    }
    const { joinCheck, clusterId: own } = this.#options;
    if (own() !== '' || joinCheck.allowsFounders({ storeId: from, clusterId }, members))
      this.#accept({ clusterId, members });
    return true;
  }

  #joinAny(): void {
    const { links, host, joinCheck } = this.#options;
    const contacts = [...host.connectedPeers()]
      .map(({ storeId }) => ({ storeId, clusterId: links.clusterOf(storeId) ?? '' }))
      .filter(({ clusterId }) => clusterId !== '');
    joinCheck.choose(contacts, (contact) => this.#join(contact));
  }

  #join({ storeId, clusterId }: Contact): void {
    const { adopt, log, clusterId: own } = this.#options;
    // An announcement may have arrived during the check.
    if (this.#adopting || own() !== '') return;
    this.#adopting = true;
    this.#joined = true;
    adopt(clusterId, () => {
      this.#adopting = false;
      log.log('info', 'cluster-joined', { clusterId, through: storeId });
    });
  }

  #bootstrap(): void {
    const { bootstrap, storeId, incarnation, host, links, clusterId, random, log } = this.#options;
    if (bootstrap === undefined || this.#adopting) return;
    const stores = [...new Set(bootstrap)].sort();
    if (stores[0] !== storeId) return;
    const own = clusterId();
    // This store may have bootstrapped a cluster earlier and then lost its disk.
    if (own === '' && links.expectsCluster()) return;
    for (const { storeId: id } of host.connectedPeers()) {
      if (!stores.includes(id) && links.clusterOf(id) !== '') return;
    }
    const members: ReplicaPlace[] = [];
    for (const [at, id] of stores.entries()) {
      const peer = id === storeId ? { incarnation } : host.peer(id);
      const cluster = id === storeId ? '' : links.clusterOf(id);
      if (peer === undefined || cluster === undefined || (cluster !== '' && cluster !== own)) return;
      members.push({ raftId: at + 1, storeId: id, storeIncarnation: peer.incarnation });
    }
    const announcement = { clusterId: own === '' ? newClusterId(random) : own, members };
    log.log('info', 'cluster-founding', { clusterId: announcement.clusterId, stores });
    this.#accept(announcement);
  }

  /** Creates the local replica if the announcement assigns one to this incarnation. */
  #accept(announcement: Announcement): void {
    const { storeId, incarnation, host, clusterId, adopt } = this.#options;
    if (this.#adopting || this.#creating || host.replica(0) !== undefined) return;
    const own = announcement.members.find((member) => member.storeId === storeId);
    if (own?.storeIncarnation !== incarnation) return;
    const create = (): void => {
      this.#creating = true;
      host.create(CONTROLLER, own.raftId, announcement.members, () => {
        this.#creating = false;
      });
    };
    if (clusterId() === announcement.clusterId) {
      create();
    } else if (clusterId() === '') {
      this.#adopting = true;
      this.#joined = true;
      adopt(announcement.clusterId, () => {
        this.#adopting = false;
        create();
      });
    }
  }

  #announce(announcement: Announcement): void {
    const { links, storeId } = this.#options;
    const recipients = announcement.members.filter((each) => {
      if (each.storeId === storeId) return false;
      const cluster = links.clusterOf(each.storeId);
      // A member that has adopted the cluster ID may still lack its replica.
      return cluster === '' || cluster === announcement.clusterId;
    });
    if (recipients.length === 0) return;
    const body = announcementMessage.encode(announcement);
    for (const { storeId: to } of recipients)
      links.send(to, Lane.consensus, FrameKind.founding, body, 'normal');
  }
}

function newClusterId(random: Random): string {
  const bytes = new Uint8Array(16);
  for (let at = 0; at < bytes.length; at++) bytes[at] = random.u32() & 0xff;
  return bytes.toHex();
}
