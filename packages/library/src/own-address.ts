import type { AddressEntry } from '@flotilla/wire';

/** The address book's entry for a node without a port. */
export const NO_ADDRESS = 'localhost:0';

/** Returns the address that the node announced when it last ran, if it had one. */
export function formerAddress(id: string, book: readonly AddressEntry[]): string | undefined {
  const address = book.find(({ storeId }) => storeId === id)?.address;
  return address === '' || address === NO_ADDRESS ? undefined : address;
}
