import { DecodeError, type StoreId } from '@flotilla/base';
import type { ControlCodec, ControlValue, PeerLinks } from '@flotilla/ports';
import type { ClusterConfig } from '@flotilla/wire';
import { longestRoundTripMs } from '../calls/round-trip.ts';
import type { Forwarding } from './forwarding.ts';
import { objectOf } from './replies.ts';

/** The time to produce a report. Each hop adds a round trip. */
const REPORT_MS = 600;
/** Extra timeout for a relayed request. */
const RELAY_MS = 200;
/** Number of relays used for a store that is not directly reachable. */
const RELAYS_MAX = 2;

type SurveyRequest = { readonly [name: string]: ControlValue };

/** All fields of a store's reply, including `report`. */
export type ReplyFields = { readonly [name: string]: ControlValue };

export interface SurveyOptions {
  readonly storeId: StoreId;
  readonly links: PeerLinks;
  readonly codec: ControlCodec;
  readonly forwarding: () => Forwarding;
  readonly config: () => ClusterConfig;
}

/** A store to query, possibly through a relay. */
interface Route {
  readonly about: StoreId;
  readonly through: StoreId;
}

/**
 * Sends the same request to all stores and collects the timely responses. Unreachable stores are queried
 * through relays, so that a partition between two stores does not make either appear down.
 */
export class Survey {
  readonly #options: SurveyOptions;

  constructor(options: SurveyOptions) {
    this.#options = options;
  }

  /** `own` is this store's report. Late and undecodable responses are omitted. `only` limits it to one store. */
  ask<T>(
    request: SurveyRequest,
    own: T,
    decode: (report: Uint8Array, fields: ReplyFields) => T,
    done: (reports: ReadonlyMap<StoreId, T>) => void,
    only?: StoreId,
  ): void {
    const { storeId, links, config } = this.#options;
    const reports = new Map<StoreId, T>([[storeId, own]]);
    const others = config()
      .stores.map((store) => store.storeId)
      .filter((id) => id !== storeId && id === (only ?? id));
    const direct = others.filter((id) => links.isUp(id)).map((id) => ({ about: id, through: id }));
    const take = ({ about }: Route, payload: Uint8Array): void => {
      const report = this.#read(payload, decode);
      if (report !== undefined) reports.set(about, report);
    };
    this.#round(direct, request, take, () => {
      const relays = [...reports.keys()].filter((id) => id !== storeId).slice(0, RELAYS_MAX);
      const missing = others.filter((id) => !reports.has(id));
      const relayed = missing.flatMap((about) => relays.map((through) => ({ about, through })));
      this.#round(relayed, request, take, () => done(reports));
    });
  }

  /** Relays a request for a store that cannot reach `about`. Responds with undefined if that fails too. */
  relay(
    request: ControlValue,
    about: StoreId,
    hops: number,
    answer: (payload: Uint8Array | undefined) => void,
  ): void {
    const { codec, forwarding, links } = this.#options;
    const timeoutMs = REPORT_MS + longestRoundTripMs(links);
    forwarding().request(about, codec.encode(request), { hops, timeoutMs }, (outcome) => {
      answer(outcome.kind === 'answer' ? outcome.payload : undefined);
    });
  }

  #round(
    routes: readonly Route[],
    request: SurveyRequest,
    take: (ask: Route, payload: Uint8Array) => void,
    done: () => void,
  ): void {
    const { codec, forwarding, links } = this.#options;
    let open = routes.length;
    if (open === 0) {
      done();
      return;
    }
    const roundTripMs = longestRoundTripMs(links);
    for (const ask of routes) {
      const isRelayed = ask.about !== ask.through;
      const payload = codec.encode(isRelayed ? { ...request, about: ask.about } : request);
      // The relay applies the same timeout as a direct request.
      const timeoutMs = REPORT_MS + (isRelayed ? RELAY_MS + 2 * roundTripMs : roundTripMs);
      forwarding().request(ask.through, payload, { hops: 0, timeoutMs }, (outcome) => {
        if (outcome.kind === 'answer') take(ask, outcome.payload);
        open--;
        if (open === 0) done();
      });
    }
  }

  #read<T>(payload: Uint8Array, decode: (report: Uint8Array, fields: ReplyFields) => T): T | undefined {
    try {
      const { result } = objectOf(this.#options.codec.decode(payload));
      const fields = objectOf(result);
      return fields.report instanceof Uint8Array ? decode(fields.report, fields) : undefined;
    } catch (cause) {
      if (!(cause instanceof DecodeError)) throw cause;
      return undefined;
    }
  }
}
