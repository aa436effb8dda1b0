import type { Timers } from '@flotilla/ports';
import type { AddressEntry } from '@flotilla/wire';
import type { AddressBook } from './address-book.ts';

/** Notifies the owner of an address book of changes, at most once per turn. */
export class ChangeNotifier {
  readonly #book: AddressBook;
  readonly #timers: Timers;
  #onChange: ((entries: readonly AddressEntry[]) => void) | undefined;
  #notifiedRevision = 0;
  #pending = false;

  constructor(
    book: AddressBook,
    timers: Timers,
    onChange: ((entries: readonly AddressEntry[]) => void) | undefined,
  ) {
    this.#book = book;
    this.#timers = timers;
    this.#onChange = onChange;
  }

  changed(): void {
    if (this.#pending || this.#onChange === undefined) return;
    this.#pending = true;
    this.#timers.soon(() => {
      this.#pending = false;
      if (this.#notifiedRevision === this.#book.revision) return;
      this.#notifiedRevision = this.#book.revision;
      this.#onChange?.(this.#book.entries());
    });
  }

  stop(): void {
    this.#onChange = undefined;
  }
}
