import { prefixEnd, Writer } from '@flotilla/base';
import { type StateStore, type StateView, scanPage, writeRecord } from '@flotilla/ports';
import { FIRST_VERSIONS, type MachineRecord } from '../core/formats.ts';
import type { StoredRow } from '../core/state/machine.ts';
import type { StateSummary } from '../recovery/api.ts';

/** Access to the stored state of a machine from outside the host. */

const PAGE_BYTES = 262_144;

/** Yields all records below the prefix, without it. Each page is valid until the next one is requested. */
export function* pagesOf(view: StateView, prefix: Uint8Array): Generator<Uint8Array> {
  const page = new Writer(2 * PAGE_BYTES);
  const take = (key: Uint8Array, value: Uint8Array): boolean => {
    if (page.length >= PAGE_BYTES) return false;
    writeRecord(page, key.subarray(prefix.length), value);
    return true;
  };
  for (let from: Uint8Array | undefined = prefix; from !== undefined; page.reset()) {
    from = scanPage(view, from, prefixEnd(prefix), take, { isBulk: true });
    if (page.length > 0) yield page.bytes.subarray(0, page.length);
  }
}

export function pageOf([key, value]: StoredRow): Uint8Array {
  const page = new Writer();
  writeRecord(page, key, value);
  return page.finish();
}

export function commitState(store: StateStore): Promise<void> {
  return new Promise((resolve, reject) =>
    store.commit((failure) => (failure ? reject(failure) : resolve()), 'soon'),
  );
}

/** The record is undefined before the first log entry. */
export function positionOf(
  record: MachineRecord | undefined,
): Pick<StateSummary, 'appliedIndex' | 'applyVersion'> {
  return {
    appliedIndex: record?.index ?? 0,
    applyVersion: (record?.versions ?? FIRST_VERSIONS).applyVersion,
  };
}
