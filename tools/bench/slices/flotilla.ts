import { existsSync, readFileSync, realpathSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { Db } from '../../../packages/client/src/index.ts';
import { preferredLeaders } from '../../../packages/wire/src/index.ts';
import { commitOf, installCommit, installRelease, recordedReleases } from '../../../test/compat/releases.ts';
import { Checkout, workingTree } from '../../../test/support/process/checkout.ts';
import { freePorts } from '../../../test/support/process/resources.ts';
import type { Binary, Environment } from '../../../test/support/process/running.ts';
import { Store } from '../../../test/support/process/server.ts';
import { leaderOf } from '../../../test/support/process/shards.ts';
import { loadOnce } from '../compare/data-set.ts';
import { type LocalCluster, TIMEOUT_MS } from '../compare/flotilla.ts';
import { refuse } from '../lib/program.ts';
import { LoadGenerator } from './generator.ts';
import type { MemoryLimit } from './memory-limit.ts';
import type { SliceSettings } from './options.ts';
import { ports, type Subject } from './subject.ts';

/** Any version of Flotilla as a subject: stores with default settings, and the groups that `flotilla scale` creates. */

export const DEFAULT_SHARDS = 256;
/** The stores that create a cluster, and by default its only ones. */
const FIRST_IDS = ['s1', 's2', 's3'];
const COMMIT = /^[0-9a-f]{7,40}$/;

export interface Layout {
  readonly stores: number;
  readonly groups: number;
}

export interface FlotillaSetup {
  /** Default: three stores, and the groups that the checkout chooses. */
  readonly layout?: Layout;
  /** The number of hashed shards, or the range layout. */
  readonly shards: number | 'range';
  /** Further options of the measured stores. */
  readonly flags?: readonly string[];
  /** Environment variables of the measured stores. */
  readonly env?: Environment;
  /** Distinguishes the directories of data sets. */
  readonly dataSet: string;
  load(cluster: LocalCluster): Promise<void>;
  /** The load generator, which receives `ClientSettings` and `scriptSettings`. */
  readonly script: string;
  readonly scriptSettings: object;
}

export interface ClientSettings {
  /** The entry point of the subject's own client library. */
  readonly library: string;
  readonly options: { readonly endpoints: string[]; readonly timeoutMs: number };
}

/** Ends the program unless `checkoutOf` accepts the name. */
export function requireCheckout(name: string): void {
  if (name === 'this' || recordedReleases().includes(name) || COMMIT.test(name)) return;
  if (name !== '' && existsSync(join(name, 'node_modules/.flotilla-installed'))) return;
  refuse(
    `"${name}" is not a release, a commit or an installed checkout: see --help, or run "npm run flotilla -- --version" in that directory`,
  );
}

/** A release runs from its sources, like the working tree. A bundle would differ in its use of memory. */
export function checkoutOf(name: string, data: string): Checkout {
  if (name === 'this') return new Checkout('Flotilla', workingTree.root);
  if (COMMIT.test(name))
    return installCommit(name, commitOf(workingTree.root, name), join(data, `commit-${name}`));
  if (!recordedReleases().includes(name)) return new Checkout(basename(name), realpathSync(name));
  return installRelease(name, join(data, `release-${name}`));
}

function idsOf({ layout }: FlotillaSetup): string[] {
  return Array.from({ length: layout?.stores ?? FIRST_IDS.length }, (_, at) => `s${at + 1}`);
}

async function startCluster(
  checkout: Checkout,
  ids: readonly string[],
  {
    directory,
    port,
    flags,
    env,
  }: { directory: string; port: number; flags: readonly string[]; env?: Environment | undefined },
  running: AsyncDisposableStack,
  limit?: MemoryLimit,
): Promise<LocalCluster> {
  const endpoints = ids.map((_, at) => `127.0.0.1:${port + at}`);
  const args = [`--join=${endpoints.join()}`, ...flags];
  const binaryOf = (data: string): Binary =>
    limit === undefined
      ? checkout
      : { name: checkout.name, spawn: (words, own = {}) => limit.spawn(checkout.command(words), own, data) };
  const stores = ids.map(
    (id, at) =>
      new Store({
        id,
        binary: binaryOf(join(directory, id)),
        address: endpoints[at] as string,
        data: join(directory, id),
        args,
        env,
      }),
  );
  running.defer(async () => void (await Promise.all(stores.map((store) => store.stop()))));
  await Promise.all(stores.map((store) => store.start()));
  const client = await checkout.import('@flotilla/client');
  const connect = (): Promise<Db> => client.connect({ endpoints, timeoutMs: TIMEOUT_MS });
  return { db: running.use(await connect()), stores, checkout, connect };
}

/** Elections would give each cluster another placement, and with it another cost of replication. */
async function placeLeaders(db: Db, leaders: SliceSettings['leaders']): Promise<void> {
  for (const [gid, preferred] of preferredLeaders(await db.admin.config())) {
    const store = leaders === 'spread' ? preferred : (FIRST_IDS[0] as string);
    if ((await leaderOf(db, gid)) !== store) await db.admin.transferLeader(gid, store);
  }
}

function endpointsOf({ stores }: LocalCluster): string[] {
  return stores.map(({ address }) => address);
}

export function clientSettingsOf(cluster: LocalCluster): ClientSettings {
  return {
    library: cluster.checkout.entryPoints.get('@flotilla/client') as string,
    options: { endpoints: endpointsOf(cluster), timeoutMs: TIMEOUT_MS },
  };
}

async function createData(checkout: Checkout, directory: string, setup: FlotillaSetup): Promise<void> {
  await using running = new AsyncDisposableStack();
  const ids = idsOf(setup);
  const port = await freePorts(ids.length, ports.loading);
  const flags = [
    `--bootstrap=${FIRST_IDS.join()}`,
    setup.shards === 'range' ? '--layout=range' : `--shards=${setup.shards}`,
  ];
  const cluster = await startCluster(checkout, ids, { directory, port, flags }, running);
  const groups = setup.layout === undefined ? [] : [`--groups=${setup.layout.groups}`];
  await checkout.output(['scale', `--endpoints=${endpointsOf(cluster).join()}`, ...groups]);
  await setup.load(cluster);
}

/** Checkouts with the same version number share their loaded data. */
export async function flotillaSubject(
  checkout: Checkout,
  setup: FlotillaSetup,
  settings: SliceSettings,
): Promise<Subject> {
  const { version } = JSON.parse(readFileSync(join(checkout.root, 'package.json'), 'utf8'));
  const ids = idsOf(setup);
  const layout = setup.layout === undefined ? '' : `-${ids.length}-stores-${setup.layout.groups}-groups`;
  const data = join(settings.data, `flotilla-${version}-${setup.shards}-${setup.dataSet}${layout}`);
  await loadOnce(data, () => createData(checkout, data, setup));
  return {
    name: checkout.name,
    data,
    async start(directory, running, limit) {
      const port = await freePorts(ids.length, ports.measuring);
      const flags = setup.flags ?? [];
      const cluster = await startCluster(
        checkout,
        ids,
        { directory, port, flags, env: setup.env },
        running,
        limit,
      );
      await placeLeaders(cluster.db, settings.leaders);
      const generator = running.use(
        await LoadGenerator.startScript(setup.script, {
          ...clientSettingsOf(cluster),
          ...setup.scriptSettings,
        }),
      );
      return { serverPids: cluster.stores.map(({ pid }) => pid), generator, cluster };
    },
  };
}
