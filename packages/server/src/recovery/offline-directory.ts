import { Xxh64 } from '@flotilla/base';
import {
  type DataDirectory,
  openDataDirectory,
  requireIdentity,
  type StoreIdentity,
} from '@flotilla/storage';
import type { OfflineStore } from '@flotilla/store';
import { createWasmHasher, MsgpackControlCodec, NodeTimers } from '@flotilla/transport';

export interface OfflineDirectory {
  readonly identity: StoreIdentity;
  readonly store: OfflineStore;
  readonly directory: DataDirectory;
}

/** Locks the data directory of a stopped store while `use` runs. State that it does not commit is discarded. */
export async function withOfflineDirectory<T>(
  path: string,
  use: (opened: OfflineDirectory) => Promise<T> | T,
): Promise<T> {
  const identity = await requireIdentity(path);
  const hasher = await createWasmHasher().catch(() => new Xxh64());
  const timers = new NodeTimers();
  try {
    const directory = await openDataDirectory(path, identity, { timers, hasher });
    try {
      const { logStore, stateStore } = directory;
      const store = { logStore, stateStore, hasher, codec: new MsgpackControlCodec() };
      return await use({ identity, store, directory });
    } finally {
      await directory.close();
    }
  } finally {
    timers.stop();
  }
}
