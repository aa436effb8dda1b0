import type { StoreId } from '@flotilla/base';
import type { Host } from '@flotilla/host';
import type { ControlCodec, ControlValue, PeerLinks } from '@flotilla/ports';
import type { ClusterConfig } from '@flotilla/wire';
import type { Forwarding } from './forwarding.ts';
import { failure, type Respond, readReply } from './replies.ts';

const FORWARD_MS = 5_000;

export interface RelayOptions {
  readonly storeId: StoreId;
  readonly host: Host;
  readonly links: PeerLinks;
  readonly codec: ControlCodec;
  readonly forwarding: Forwarding;
  readonly config: () => ClusterConfig;
}

/**
 * Forwards an admin request to the last known leader of the group that it concerns, which forwards it again if it no
 * longer leads. Unlike a `LeaderSearch`, it tries one store only, because a request may be unsafe to repeat.
 */
export class Relay {
  readonly #options: RelayOptions;
  /** Round-robin index into a group's stores, used while its leader is unknown. */
  #next = 0;

  constructor(options: RelayOptions) {
    this.#options = options;
  }

  toLeader(gid: number, request: object, hops: number, reply: Respond): void {
    const target = this.#leaderStore(gid);
    const { codec } = this.#options;
    const groupName = gid === 0 ? 'the controller group' : `group ${gid}`;
    if (target === undefined) {
      reply(failure('no-leader', `no store that could lead ${groupName} is reachable: try again`, 'backoff'));
      return;
    }
    const options = { hops, timeoutMs: FORWARD_MS };
    this.#options.forwarding.request(target, codec.encode(request as ControlValue), options, (outcome) => {
      if (outcome.kind === 'answer') {
        reply(readReply(codec, outcome.payload, target));
      } else if (outcome.kind === 'not-sent') {
        const what = `${groupName} has no leader known to store ${target}: try again`;
        reply(failure('no-leader', what, 'backoff'));
      } else {
        const what = `store ${target} did not answer a forwarded request for ${groupName}`;
        reply(failure('no-answer', `${what}: the change may or may not have happened; try again`, 'backoff'));
      }
    });
  }

  /** Forwards a request that only this store can serve. A missing response is not retryable. */
  toStore(store: StoreId, request: object, hops: number, reply: Respond): void {
    const { codec, forwarding, storeId, config } = this.#options;
    // Without a config, this store cannot know whether the client's request was permitted.
    if (config().number === 0) {
      reply(failure('no-leader', `store ${storeId} has no config yet: try again`, 'backoff'));
      return;
    }
    const options = { hops, timeoutMs: FORWARD_MS };
    forwarding.request(store, codec.encode(request as ControlValue), options, (outcome) => {
      if (outcome.kind === 'answer') reply(readReply(codec, outcome.payload, store));
      else reply(failure('no-answer', `store ${store} does not answer store ${storeId}`));
    });
  }

  #leaderStore(gid: number): StoreId | undefined {
    const { host, storeId, links, config } = this.#options;
    const known = host.replica(gid)?.leaderStore();
    if (known !== undefined && known !== storeId && links.isUp(known)) return known;
    const { controller, groups } = config();
    const record = gid === 0 ? controller : groups.find((group) => group.gid === gid);
    const stores = (record?.replicas ?? [])
      .map((replica) => replica.storeId)
      .filter((id) => id !== storeId && links.isUp(id));
    return stores[this.#next++ % Math.max(1, stores.length)];
  }
}
