import { DecodeError, type StoreId } from '@flotilla/base';
import type { ControlCodec, ControlValue, PeerLinks, Timers } from '@flotilla/ports';
import { type ClusterConfig, limits } from '@flotilla/wire';
import { longestRoundTripMs } from '../calls/round-trip.ts';
import type { Forwarding } from './forwarding.ts';
import { type ControlObject, failure, objectOf, success } from './replies.ts';
import type { AdminRouter, InternalCall } from './router.ts';

/** The time to produce a report. Each hop adds a round trip. */
const REPORT_MS = 600;
/** Extra timeout for a relayed request. */
const RELAY_MS = 200;
/** Number of relays used for a store that is not directly reachable. It covers the other voters of the largest group. */
const RELAYS_MAX = limits.replicasPerGroup - 1;
/** Requests leave in batches, because decoding the reports of hundreds of stores at once would outlast a lease. */
const BATCH_REQUESTS = 32;
const BATCH_INTERVAL_MS = 25;

/** How long later pages of a result reuse the survey of its first page. */
export const PAGING_MS = 1_000;

/** The encoding of a survey's report. */
interface ReportCodec<T> {
  /** Returns the field `report` of the reply, or all its fields. */
  encode(report: T): Uint8Array | ControlObject;
  /** Throws `DecodeError` if the report is malformed. */
  decode(report: Uint8Array, fields: ControlObject): T;
}

/**
 * Collects the reports of all stores, including this one. Late and undecodable reports are omitted. `only` restricts
 * the other stores.
 */
export type Survey<T> = (
  params: ControlObject,
  done: (reports: ReadonlyMap<StoreId, T>) => void,
  only?: readonly StoreId[],
) => void;

export interface SurveyOptions {
  readonly storeId: StoreId;
  readonly admin: AdminRouter;
  readonly links: PeerLinks;
  readonly timers: Timers;
  readonly codec: ControlCodec;
  readonly forwarding: Forwarding;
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
export class Surveys {
  readonly #options: SurveyOptions;

  constructor(options: SurveyOptions) {
    this.#options = options;
  }

  /** Answers the survey `name` with `report`, which must validate its params. Returns the function that runs the survey. */
  define<T>(
    name: string,
    { encode, decode }: ReportCodec<T>,
    report: (params: ControlObject) => T,
  ): Survey<T> {
    const { admin, storeId } = this.#options;
    admin.serveInternal(name, (call) => {
      const { about } = call.request;
      if (typeof about === 'string' && about !== storeId) return this.#relay(about, call);
      const encoded = encode(report(call.request));
      call.reply(success(encoded instanceof Uint8Array ? { report: encoded } : encoded));
    });
    return (params, done, only) =>
      this.#collect({ internal: name, ...params }, report(params), decode, done, only);
  }

  #collect<T>(
    request: ControlObject,
    own: T,
    decode: ReportCodec<T>['decode'],
    done: (reports: ReadonlyMap<StoreId, T>) => void,
    only?: readonly StoreId[],
  ): void {
    const { storeId, links, config } = this.#options;
    const reports = new Map<StoreId, T>([[storeId, own]]);
    const peers = config()
      .stores.map((store) => store.storeId)
      .filter((id) => id !== storeId);
    const isAsked = (id: StoreId): boolean => only?.includes(id) ?? true;
    const others = peers.filter(isAsked);
    const direct = others.filter((id) => links.isUp(id)).map((id) => ({ about: id, through: id }));
    const take = ({ about }: Route, payload: Uint8Array): void => {
      if (reports.has(about)) return;
      const report = this.#read(payload, decode);
      if (report !== undefined) reports.set(about, report);
    };
    this.#round(direct, request, take, () => {
      const responding = [...reports.keys()].filter((id) => id !== storeId);
      const missing = others.filter((id) => !reports.has(id));
      const unasked = peers.filter((id) => !isAsked(id) && links.isUp(id));
      const relayed = relayedRoutes(missing, [...responding, ...unasked], config());
      this.#round(relayed, request, take, () => done(reports));
    });
  }

  /** Relays a request for a store that cannot reach `about`. */
  #relay(about: StoreId, { request, hops, reply, replyEncoded }: InternalCall): void {
    const { codec, forwarding, links } = this.#options;
    const timeoutMs = REPORT_MS + longestRoundTripMs(links);
    forwarding.request(about, codec.encode(request), { hops, timeoutMs }, (outcome) => {
      if (outcome.kind === 'answer') replyEncoded(outcome.payload);
      else reply(failure('no-answer', `store ${about} does not answer`, 'backoff'));
    });
  }

  #round(
    routes: readonly Route[],
    request: ControlObject,
    take: (ask: Route, payload: Uint8Array) => void,
    done: () => void,
  ): void {
    const { codec, forwarding, links, timers } = this.#options;
    let open = routes.length;
    if (open === 0) {
      done();
      return;
    }
    const roundTripMs = longestRoundTripMs(links);
    const send = (ask: Route): void => {
      const isRelayed = ask.about !== ask.through;
      const payload = codec.encode(isRelayed ? { ...request, about: ask.about } : request);
      // The relay applies the same timeout as a direct request.
      const timeoutMs = REPORT_MS + (isRelayed ? RELAY_MS + 2 * roundTripMs : roundTripMs);
      forwarding.request(ask.through, payload, { hops: 0, timeoutMs }, (outcome) => {
        if (outcome.kind === 'answer') take(ask, outcome.payload);
        open--;
        if (open === 0) done();
      });
    };
    const sendFrom = (first: number): void => {
      const end = first + BATCH_REQUESTS;
      for (const ask of routes.slice(first, end)) send(ask);
      if (end < routes.length) timers.set(BATCH_INTERVAL_MS, () => sendFrom(end));
    };
    sendFrom(0);
  }

  #read<T>(payload: Uint8Array, decode: ReportCodec<T>['decode']): T | undefined {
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

/** Prefers relays that share a group with the missing store, because a leader is connected to a quorum of those. */
function relayedRoutes(
  missing: readonly StoreId[],
  relays: readonly StoreId[],
  { controller, groups }: ClusterConfig,
): Route[] {
  const partners = new Map(missing.map((about) => [about, new Set<StoreId>()]));
  for (const { replicas } of [controller, ...groups]) {
    for (const { storeId } of replicas)
      for (const other of replicas) partners.get(storeId)?.add(other.storeId);
  }
  return [...partners].flatMap(([about, peers]) =>
    relays
      .toSorted((left, right) => Number(peers.has(right)) - Number(peers.has(left)))
      .slice(0, RELAYS_MAX)
      .map((through) => ({ about, through })),
  );
}

/** Returns the stores that did not answer a survey. */
export function missingStoresOf(
  { stores }: ClusterConfig,
  reports: ReadonlyMap<StoreId, unknown>,
): StoreId[] {
  return stores.map(({ storeId }) => storeId).filter((storeId) => !reports.has(storeId));
}

/** Encodes a short report as a control value, which `read` validates. */
export function controlReport<T extends ControlValue>(
  codec: ControlCodec,
  read: (value: ControlValue) => T,
): ReportCodec<T> {
  return { encode: (report) => codec.encode(report), decode: (report) => read(codec.decode(report)) };
}
