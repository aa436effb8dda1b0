import type { StoreId } from '@flotilla/base';
import {
  FrameKind,
  type Hello,
  LINEAGE_CONFLICT,
  type Lineage,
  type Refusal,
  writeHello,
  writeRefusal,
} from '@flotilla/wire';
import type { AddressBook } from '../discovery/address-book.ts';
import type { Link } from '../link.ts';
import type { RateLimitedLog } from '../rate-limited-log.ts';
import type { Traffic } from '../traffic.ts';
import { type LocalIdentity, makeHello, type Rejection } from './hello.ts';

/** Refusals that occur in normal operation and are not logged. */
const expected: ReadonlySet<string> = new Set(['duplicate', 'self-connection']);

/** Sends handshake frames and logs handshake failures. */
export class Handshaker {
  readonly #self: () => LocalIdentity;
  readonly #lineage: () => Lineage | undefined;
  readonly #book: AddressBook;
  readonly #log: RateLimitedLog;
  readonly #traffic: Traffic;

  constructor(
    self: () => LocalIdentity,
    lineage: () => Lineage | undefined,
    book: AddressBook,
    log: RateLimitedLog,
    traffic: Traffic,
  ) {
    this.#self = self;
    this.#lineage = lineage;
    this.#book = book;
    this.#log = log;
    this.#traffic = traffic;
  }

  sendHello(link: Link, meantFor: StoreId): void {
    this.#sendIdentity(link, FrameKind.hello, meantFor);
  }

  sendWelcome(link: Link): void {
    this.#sendIdentity(link, FrameKind.welcome, '');
  }

  /** Refuses a hello. The sender learns only the code, unless it passed every check but that of the lineages. */
  refuse(link: Link, hello: Hello, rejection: Rejection): void {
    this.#traffic.refusals++;
    this.#report(link, hello, rejection);
    if (rejection.code === LINEAGE_CONFLICT) this.#sendIdentity(link, FrameKind.lineageRefusal, '');
    else link.sendNow(FrameKind.refusal, (out) => writeRefusal(out, { code: rejection.code, message: '' }));
    link.close(rejection.code);
  }

  /** Closes the link to a peer that failed validation, in its welcome or later. */
  disconnect(link: Link, theirs: Hello, rejection: Rejection): void {
    this.#report(link, theirs, rejection);
    link.quiet ||= expected.has(rejection.code);
    link.close(rejection.code);
  }

  /** Handles a refusal from the peer. */
  refused(link: Link, { code, message }: Refusal, storeId: StoreId | undefined): void {
    link.quiet = expected.has(code);
    if (!link.quiet) {
      const fields = { address: link.remoteAddress, storeId, code, message };
      this.#log.logLimited(`${link.remoteAddress} ${code}`, 'warn', 'peer-refused-us', fields);
    }
    link.close(`refused: ${code}`);
  }

  #sendIdentity(link: Link, kind: number, meantFor: StoreId): void {
    link.bookRevision = this.#book.revision;
    const hello = makeHello(this.#self(), link.lane, meantFor, this.#book.entries());
    link.sendNow(kind, (out) => writeHello(out, { ...hello, lineage: this.#lineage() }));
  }

  #report(link: Link, theirs: Hello, rejection: Rejection): void {
    const { code, message } = rejection;
    if (expected.has(code)) return;
    const { storeId, clusterId, incarnation } = theirs;
    const fields = { code, message, storeId, clusterId, incarnation, address: link.remoteAddress };
    const level = code === 'store-id-twice' ? 'error' : 'warn';
    this.#log.logLimited(`${storeId} ${code}`, level, 'peer-refused', fields);
  }
}
