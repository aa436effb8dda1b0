import { join } from 'node:path';
import { type LogStoreHarness, logStoreContract } from '@flotilla/ports/contract';
import { pause, temporaryDirectory } from '../lmdb/test-harness.ts';
import type { SegmentedLogOptions } from './segmented-log-store.ts';
import { openLog } from './test-harness.ts';

async function harnessOf(options: Partial<SegmentedLogOptions>): Promise<LogStoreHarness> {
  const directory = temporaryDirectory();
  const path = join(directory.path, 'wal');
  let store = await openLog(path, options);
  return {
    get store() {
      return store;
    },
    advance: () => pause(),
    reopen: async () => {
      await store.close();
      store = await openLog(path, options);
    },
    close: async () => {
      await store.close();
      directory.remove();
    },
  };
}

logStoreContract('segmented log', () => harnessOf({}));
logStoreContract('segmented log without a cache, whose tiny segments are rewritten and recycled', () =>
  harnessOf({ cacheBytesMax: 0, segmentBytes: 16_384, mayGrow: () => false }),
);
