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
import type { AddressBook } from './address-book.ts';
import { makeHello, type Self, type Verdict } from './greeting.ts';
import type { Link } from './link.ts';
import type { QuietLog } from './quiet-log.ts';
import type { Traffic } from './traffic.ts';

/** Refusals that occur in normal operation and are not logged. */
const expected: ReadonlySet<string> = new Set(['duplicate', 'self-connection']);

/** Sends handshake frames and logs handshake failures. */
export class Greeter {
  readonly #self: () => Self;
  readonly #lineage: () => Lineage | undefined;
  readonly #book: AddressBook;
  readonly #log: QuietLog;
  readonly #traffic: Traffic;

  constructor(
    self: () => Self,
    lineage: () => Lineage | undefined,
    book: AddressBook,
    log: QuietLog,
    traffic: Traffic,
  ) {
    this.#self = self;
    this.#lineage = lineage;
    this.#book = book;
    this.#log = log;
    this.#traffic = traffic;
  }

  sayHello(link: Link, meantFor: StoreId): void {
    this.#introduce(link, FrameKind.hello, meantFor);
  }

  sayWelcome(link: Link): void {
    this.#introduce(link, FrameKind.welcome, '');
  }

  /** Refuses a hello. The sender learns only the code, unless it passed every check but that of the lineages. */
  refuse(link: Link, hello: Hello, verdict: Verdict): void {
    this.#traffic.refusals++;
    this.#report(link, hello, verdict);
    if (verdict.code === LINEAGE_CONFLICT) this.#introduce(link, FrameKind.lineageRefusal, '');
    else link.sendNow(FrameKind.refusal, (out) => writeRefusal(out, { code: verdict.code, message: '' }));
    link.close(verdict.code);
  }

  /** Closes the link to a peer that failed validation, in its welcome or later. */
  leave(link: Link, theirs: Hello, verdict: Verdict): void {
    this.#report(link, theirs, verdict);
    link.quiet ||= expected.has(verdict.code);
    link.close(verdict.code);
  }

  /** Handles a refusal from the peer. */
  refused(link: Link, { code, message }: Refusal, storeId: StoreId | undefined): void {
    link.quiet = expected.has(code);
    if (!link.quiet) {
      const fields = { address: link.remoteAddress, storeId, code, message };
      this.#log.seldom(`${link.remoteAddress} ${code}`, 'warn', 'peer-refused-us', fields);
    }
    link.close(`refused: ${code}`);
  }

  #introduce(link: Link, kind: number, meantFor: StoreId): void {
    link.bookRevision = this.#book.revision;
    const hello = makeHello(this.#self(), link.lane, meantFor, this.#book.entries());
    link.sendNow(kind, (out) => writeHello(out, { ...hello, lineage: this.#lineage() }));
  }

  #report(link: Link, theirs: Hello, verdict: Verdict): void {
    const { code, message } = verdict;
    if (expected.has(code)) return;
    const { storeId, clusterId, incarnation } = theirs;
    const fields = { code, message, storeId, clusterId, incarnation, address: link.remoteAddress };
    const level = code === 'store-id-twice' ? 'error' : 'warn';
    this.#log.seldom(`${storeId} ${code}`, level, 'peer-refused', fields);
  }
}
