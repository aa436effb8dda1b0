import { DecodeError, EMPTY_BYTES, type StoreId } from '@flotilla/base';
import type { EvidenceCommand } from '@flotilla/controller';
import type { Signer } from '@flotilla/ports';
import { KEY_BYTES } from '@flotilla/wire';
import type { StoreContext } from '../node/context.ts';
import type { ConfirmedKeys } from './confirmed-keys.ts';
import { UNANSWERED_MAX } from './replica-audit.ts';

interface KeyExchangeOptions extends StoreContext {
  readonly keys: ConfirmedKeys;
  readonly signer: Signer;
  readonly propose: (command: EvidenceCommand) => void;
  readonly commitFailed: (cause: Error) => void;
}

/** Each store asks for the keys that it has yet to confirm. The controller's leader also asks for those that it must register. */
export class KeyExchange {
  readonly #options: KeyExchangeOptions;
  /** Sends this store's public key, or no bytes to ask for the receiver's. */
  readonly #send: (to: StoreId, publicKey: Uint8Array) => void;
  /** The requests that each store has left unanswered. */
  readonly #unanswered = new Map<StoreId, number>();

  constructor(options: KeyExchangeOptions, send: (to: StoreId, publicKey: Uint8Array) => void) {
    this.#options = options;
    this.#send = send;
  }

  disconnected(storeId: StoreId): void {
    this.#unanswered.delete(storeId);
  }

  round(responsive: ReadonlySet<StoreId>, withholding: Map<StoreId, string>): void {
    const { storeId: self, keys, config } = this.#options;
    for (const store of config().stores) {
      const { storeId } = store;
      const isNeeded = store.publicKey === undefined ? this.#leadsController() : !keys.has(store);
      if (!isNeeded || (storeId !== self && !responsive.has(storeId))) {
        this.#unanswered.delete(storeId);
        continue;
      }
      this.#send(storeId, EMPTY_BYTES);
      const unanswered = this.#unanswered.get(storeId) ?? 0;
      this.#unanswered.set(storeId, store.publicKey === undefined ? 0 : unanswered + 1);
      if (unanswered >= UNANSWERED_MAX && storeId !== self)
        withholding.set(storeId, 'it does not confirm the key that the config holds for it');
    }
  }

  receive(storeId: StoreId, publicKey: Uint8Array): void {
    const { host, keys, config, signer, propose, commitFailed, storeId: self } = this.#options;
    if (publicKey.length === 0) {
      this.#send(storeId, signer.publicKey);
      return;
    }
    if (publicKey.length !== KEY_BYTES) throw new DecodeError('a public key has the wrong length');
    const { incarnation } = (storeId === self ? this.#options : host.peer(storeId)) ?? {};
    const known = config().stores.find((store) => store.storeId === storeId);
    if (incarnation === undefined || known?.incarnation !== incarnation) return;
    if (known.publicKey === publicKey.toHex() && !keys.has(known)) {
      keys.add(known, config());
      if (!host.isShortOfRoom) keys.save(commitFailed);
    } else if (known.publicKey === undefined && this.#leadsController())
      propose({ kind: 'registerKey', storeId, incarnation, publicKey });
  }

  #leadsController(): boolean {
    return this.#options.host.replica(0)?.isServing === true;
  }
}
