import type { StoreId } from '@flotilla/base';
import type { AdminReply, ReplicaPlace } from '@flotilla/wire';
import type { Forwarding } from '../admin/forwarding.ts';
import { failure, readReply, success } from '../admin/replies.ts';
import type { FeatureContext } from '../node/context.ts';
import { PeriodicTask } from '../node/periodic-task.ts';
import { type ClusterStores, otherFounders, storesOf } from './other-founders.ts';

const REQUEST = 'founders';
const REPEAT_MS = 200;
const TIMEOUT_MS = 2_000;
const WARNING_MS = 5_000;
const ADVICE =
  'to create a new cluster, stop that one and move its data directories away; to join it, remove --bootstrap';

/** A connected store that belongs to a cluster. */
export interface Contact {
  readonly storeId: StoreId;
  readonly clusterId: string;
}

/**
 * Keeps an empty store with `--bootstrap` out of a cluster with other founders. Any store tells the founders from its own
 * config, so a join needs no quorum.
 */
export class JoinCheck {
  readonly #context: FeatureContext;
  readonly #forwarding: Forwarding;
  /** Undefined if every cluster will do. `flotilla dev` changes the list with its number of stores, and compares their directories itself. */
  readonly #bootstrap: readonly StoreId[] | undefined;
  readonly #requests: PeriodicTask;
  readonly #warnings: PeriodicTask;
  #next = 0;
  #refused: (Contact & { readonly why: string }) | undefined;

  constructor(context: FeatureContext, forwarding: Forwarding) {
    const { options, admin, config, now } = context;
    this.#context = context;
    this.#forwarding = forwarding;
    this.#bootstrap = options.isDev ? undefined : options.bootstrap;
    this.#requests = new PeriodicTask(now, REPEAT_MS);
    this.#warnings = new PeriodicTask(now, WARNING_MS);
    admin.serveInternal(REQUEST, ({ reply }) =>
      reply(
        config().number === 0
          ? failure('not-founded', 'this store has no config yet', 'backoff')
          : success(storesOf(config())),
      ),
    );
  }

  /** Calls `join` with a contact whose cluster this store may join. The caller repeats the call until then. */
  choose(contacts: readonly Contact[], join: (contact: Contact) => void): void {
    const { codec, links } = this.#context;
    const contact = contacts[this.#next % contacts.length];
    if (contact === undefined) return;
    if (this.#bootstrap === undefined) {
      join(contact);
      return;
    }
    const { storeId, clusterId } = contact;
    this.#requests.runIfDue((done) => {
      this.#next++;
      const request = codec.encode({ internal: REQUEST });
      this.#forwarding.request(storeId, request, { hops: 0, timeoutMs: TIMEOUT_MS }, (outcome) => {
        done();
        if (outcome.kind !== 'answer' || links.clusterOf(storeId) !== clusterId) return;
        if (this.#permits(contact, readReply(codec, outcome.payload, storeId))) join(contact);
      });
    });
  }

  /** Whether this store may take part in a bootstrap that the contact has announced. */
  allowsFounders(contact: Contact, founders: readonly ReplicaPlace[]): boolean {
    return this.#matches(contact, { founders: founders.map(({ storeId }) => storeId), members: [] });
  }

  /** Returns why this store does not join the cluster of a connected store. */
  refusal(): string | undefined {
    const { clusterId, links } = this.#context;
    const refused = this.#refused;
    if (refused === undefined || clusterId() !== '') return undefined;
    return links.clusterOf(refused.storeId) === refused.clusterId ? refused.why : undefined;
  }

  #permits(contact: Contact, reply: AdminReply): boolean {
    // Version 0.8.0 does not know the request, and a rolling upgrade must be able to rebuild a store.
    if (!reply.ok) return reply.retry === 'never';
    const stores = reply.result as Partial<ClusterStores> | null;
    const { founders, members } = stores ?? {};
    return Array.isArray(founders) && Array.isArray(members) && this.#matches(contact, { founders, members });
  }

  #matches(contact: Contact, stores: ClusterStores): boolean {
    const conflict = otherFounders(this.#bootstrap ?? [], contact.clusterId, stores);
    if (conflict === undefined) return true;
    const why = `this store does not join the cluster of ${contact.storeId}, because ${conflict}: ${ADVICE}`;
    this.#refused = { ...contact, why };
    if (this.#warnings.takeIfDue()) this.#context.log.log('warn', 'bootstrap-blocked', { why });
    return false;
  }
}
