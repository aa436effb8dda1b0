import { compareBytes } from '@flotilla/base';
import type { StateView } from '@flotilla/ports';
import type { TableStack } from '../../memtable/table-stack.ts';
import { NOT_CACHED } from '../table/table-reader.ts';
import { SEEK_COST_BYTES, SKIP_COST_BYTES } from '../tree/scan-costs.ts';
import type { StoredTree } from '../tree/stored-tree.ts';

/**
 * The state as a dry run sees it. A block that is not cached ends a scan and makes a key appear absent. Nothing that it
 * returns enters the record cache.
 */
export class DryView implements StateView {
  /** The work of all scans so far, in bytes. */
  scanCost = 0;
  readonly #tables: Pick<TableStack, 'getUncounted' | 'scan'>;
  readonly #stored: StoredTree;

  constructor(tables: Pick<TableStack, 'getUncounted' | 'scan'>, stored: StoredTree) {
    this.#tables = tables;
    this.#stored = stored;
  }

  get(key: Uint8Array): Uint8Array | undefined {
    return unlessMissing(() => this.#tables.getUncounted(key, this.#stored));
  }

  getHead(key: Uint8Array): Uint8Array | undefined {
    return unlessMissing(() => this.#tables.getUncounted(key, this.#stored.heads));
  }

  scan(...[from, to, visit, options]: Parameters<StateView['scan']>): void {
    if (to !== undefined && compareBytes(from, to) >= 0) return;
    this.scanCost += SEEK_COST_BYTES;
    const counted: typeof visit = (key, value, readWhole) => {
      this.scanCost += key.length + (readWhole === undefined ? value.length : SEEK_COST_BYTES);
      return visit(key, value, readWhole);
    };
    const { skippedEntries } = this.#stored;
    unlessMissing(() => this.#tables.scan(this.#stored, from, to, counted, options));
    this.scanCost += SKIP_COST_BYTES * (this.#stored.skippedEntries - skippedEntries);
  }
}

function unlessMissing<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (error !== NOT_CACHED) throw error;
    return undefined;
  }
}
