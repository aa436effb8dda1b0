import { DecodeError, type StoreId } from '@flotilla/base';
import type { ColdCodec, ColdValue, PeerLinks } from '@flotilla/ports';
import type { ClusterConfig } from '@flotilla/wire';
import type { Forwarding } from '../forwarding.ts';
import { objectOf } from './replies.ts';

const REPORT_MS = 600;
/** Extra timeout for a relayed request. */
const RELAY_MS = 200;
/** Number of relays used for a store that is not directly reachable. */
const HELPERS_MAX = 2;

type Question = { readonly [name: string]: ColdValue };

/** All fields of a store's reply, including `report`. */
export type ReplyFields = { readonly [name: string]: ColdValue };

export interface SurveyOptions {
  readonly storeId: StoreId;
  readonly links: PeerLinks;
  readonly codec: ColdCodec;
  readonly forwarding: () => Forwarding;
  readonly config: () => ClusterConfig;
}

/** A store to query, possibly through a relay. */
interface Ask {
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

  /** `own` is this store's report. Late and undecodable responses are omitted. */
  ask<T>(
    question: Question,
    own: T,
    decode: (report: Uint8Array, fields: ReplyFields) => T,
    done: (reports: ReadonlyMap<StoreId, T>) => void,
  ): void {
    const { storeId, links, config } = this.#options;
    const reports = new Map<StoreId, T>([[storeId, own]]);
    const others = config()
      .stores.map((store) => store.storeId)
      .filter((id) => id !== storeId);
    const near = others.filter((id) => links.isUp(id)).map((id) => ({ about: id, through: id }));
    const take = ({ about }: Ask, cold: Uint8Array): void => {
      const report = this.#read(cold, decode);
      if (report !== undefined) reports.set(about, report);
    };
    this.#round(near, question, take, () => {
      const helpers = [...reports.keys()].filter((id) => id !== storeId).slice(0, HELPERS_MAX);
      const missing = others.filter((id) => !reports.has(id));
      const far = missing.flatMap((about) => helpers.map((through) => ({ about, through })));
      this.#round(far, question, take, () => done(reports));
    });
  }

  /** Relays a request for a store that cannot reach `about`. Responds with undefined if that fails too. */
  passOn(
    question: ColdValue,
    about: StoreId,
    hops: number,
    answer: (cold: Uint8Array | undefined) => void,
  ): void {
    const { codec, forwarding } = this.#options;
    forwarding().ask(about, codec.encode(question), { hops, timeoutMs: REPORT_MS }, (outcome) => {
      answer(outcome.kind === 'answer' ? outcome.cold : undefined);
    });
  }

  #round(
    asks: readonly Ask[],
    question: Question,
    take: (ask: Ask, cold: Uint8Array) => void,
    done: () => void,
  ): void {
    const { codec, forwarding } = this.#options;
    let open = asks.length;
    if (open === 0) {
      done();
      return;
    }
    for (const ask of asks) {
      const isFar = ask.about !== ask.through;
      const cold = codec.encode(isFar ? { ...question, about: ask.about } : question);
      // The relay applies the same timeout as a direct request.
      const timeoutMs = isFar ? REPORT_MS + RELAY_MS : REPORT_MS;
      forwarding().ask(ask.through, cold, { hops: 0, timeoutMs }, (outcome) => {
        if (outcome.kind === 'answer') take(ask, outcome.cold);
        open--;
        if (open === 0) done();
      });
    }
  }

  #read<T>(cold: Uint8Array, decode: (report: Uint8Array, fields: ReplyFields) => T): T | undefined {
    try {
      const { result } = objectOf(this.#options.codec.decode(cold));
      const fields = objectOf(result);
      return fields.report instanceof Uint8Array ? decode(fields.report, fields) : undefined;
    } catch (cause) {
      if (!(cause instanceof DecodeError)) throw cause;
      return undefined;
    }
  }
}
