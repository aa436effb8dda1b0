import { Xxh64 } from '@flotilla/base';
import { reachesLog } from '@flotilla/host';
import type { Hasher, Timers } from '@flotilla/ports';
import {
  type DataDirectory,
  openDataDirectory,
  readDataDirectory,
  requireIdentity,
  type StoreIdentity,
} from '@flotilla/storage';
import type { OfflineStore, WritableOfflineStore } from '@flotilla/store';
import { createWasmHasher, MsgpackControlCodec, NodeTimers } from '@flotilla/transport';

export interface OfflineDirectory {
  readonly path: string;
  readonly identity: StoreIdentity;
  readonly store: OfflineStore;
}

/** Locks the data directory of a stopped store while `use` reads it. Changes no data. */
export function withOfflineDirectory<T>(
  path: string,
  use: (opened: OfflineDirectory) => Promise<T> | T,
): Promise<T> {
  return withPorts((ports) =>
    readDataDirectory(path, ports, ({ identity, ...stores }) =>
      use({ path, identity, store: { ...stores, hasher: ports.hasher, codec: new MsgpackControlCodec() } }),
    ),
  );
}

/** Opens the directory as a start does, which converts an LMDB log. State that `use` does not commit is discarded. */
export async function withWritableDirectory(
  path: string,
  use: (store: WritableOfflineStore, identity: StoreIdentity, directory: DataDirectory) => Promise<void>,
): Promise<void> {
  const identity = await requireIdentity(path);
  await withPorts(async (ports) => {
    const directory = await openDataDirectory(path, identity, { ...ports, reachesLog });
    try {
      const { logStore, stateStore } = directory;
      await use(
        { logStore, stateStore, hasher: ports.hasher, codec: new MsgpackControlCodec() },
        identity,
        directory,
      );
    } finally {
      await directory.close();
    }
  });
}

async function withPorts<T>(
  use: (ports: { readonly timers: Timers; readonly hasher: Hasher }) => Promise<T>,
): Promise<T> {
  const hasher = await createWasmHasher().catch(() => new Xxh64());
  const timers = new NodeTimers();
  try {
    return await use({ timers, hasher });
  } finally {
    timers.stop();
  }
}
