import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import type * as Client from '../../../packages/client/src/index.ts';
import { installRelease } from '../../../test/compat/releases.ts';
import { Application, outputOf } from '../../../test/support/process/application.ts';
import { Cluster } from '../../../test/support/process/cluster.ts';
import { fill, TIMEOUT_MS } from '../compare/flotilla.ts';
import { openWatchers } from '../coordination/watchers.ts';
import { startEtcd } from '../etcd/cluster.ts';
import type { EtcdDriver } from '../etcd/driver.ts';
import { type Load, loadOf } from '../lib/load.ts';

/** As in etcd/hold.go. Both clients renew after a third of it. */
const LEASE_MS = 10_000;
/** 100 MB. */
const DATA: Load = { ...loadOf('put', 64, 100_000), valueBytes: 1_000 };

interface IdleClients {
  readonly watchers: number;
  readonly leases: number;
}

/** Three servers with default settings. */
export interface Servers extends AsyncDisposable {
  readonly pids: readonly number[];
  /** Each watcher and each lease has a client of its own. */
  open(clients: IdleClients): Promise<AsyncDisposable>;
  load(): Promise<void>;
}

export type System = () => Promise<Servers>;

export function etcdSystem(driver: EtcdDriver): System {
  return async () => {
    const cluster = await startEtcd();
    await driver.warmUp(cluster, loadOf('put', 1), 0);
    return {
      pids: cluster.pids,
      open: (clients) => driver.hold(cluster, { ...DATA, ...clients }),
      load: () => driver.fill(cluster, DATA),
      [Symbol.asyncDispose]: async () => void (await cluster.stop()),
    };
  };
}

export function releasedTarball(release: string): string {
  const { root } = installRelease(release);
  const tarball = join(root, 'dist', `flotilla-${release}.tgz`);
  if (!existsSync(tarball)) execFileSync('npm', ['run', '-s', 'pack'], { cwd: root, stdio: 'ignore' });
  return tarball;
}

/** Runs the installed package, because a store that runs from the sources needs more memory. */
export async function flotillaSystem(tarball: string): Promise<System> {
  const application = await new Application({}).install(tarball);
  application.write('library.mjs', "export * from 'flotilla/client';");
  const client: typeof Client = await import(pathToFileURL(join(application.directory, 'library.mjs')).href);
  return async () => {
    const binary = application.binary();
    const cluster = await Cluster.bootstrap({ binary });
    const { endpoints } = cluster;
    await outputOf(binary.spawn(['scale', `--endpoints=${endpoints.join()}`]));
    const connect = (): Promise<Client.Db> => client.connect({ endpoints, timeoutMs: TIMEOUT_MS });
    return {
      pids: cluster.stores.map(({ pid }) => pid),
      open: (clients) => openClients(connect, clients),
      async load() {
        await using db = await connect();
        await fill(db, DATA);
      },
      [Symbol.asyncDispose]: () => cluster.stop(),
    };
  };
}

async function openClients(
  connect: () => Promise<Client.Db>,
  { watchers, leases }: IdleClients,
): Promise<AsyncDisposable> {
  const open = new AsyncDisposableStack();
  open.use(await openWatchers({ connect }, watchers, () => {}));
  for (let at = 0; at < leases; at++) {
    const db = open.use(await connect());
    const lease = open.use(await db.register(`lease/${at}`, 'held', { ttl: LEASE_MS }));
    open.defer(() => assert(!lease.signal.aborted, 'a lease was lost'));
    // Simultaneous renewals would share their work.
    await sleep(LEASE_MS / 3 / leases);
  }
  return open;
}
