import { ClientCore, type ClientFailure, type ClientOptions, type ClientPorts } from '../core/index.ts';
import { ShardProbe } from '../core/routing/shard-probe.ts';

/** How long a silent site can delay a connection to the other one. */
export const SILENT_SITE_MS = 1_500;
const READ_MS = 2_000;
/** A lower claim is a sum of random numbers, because no promotion has raised it to a time in microseconds. */
const ORDERED_CLAIM_MIN = 2 ** 40;

/** A connected client, or the reason why there is none. */
export type Connected = ClientCore | ClientFailure;

/** Opens the first connection of a client. Closes the client if that fails. */
export function start(core: ClientCore): Promise<Connected> {
  return new Promise((resolve) => {
    const ignoreClose = core.onClosed((reason) => resolve(reason));
    core.start((failed) => {
      ignoreClose();
      if (failed !== undefined) core.close();
      resolve(failed ?? core);
    });
  });
}

/** Creates a client for one of several sites. It expects the endpoints of the others. */
export function candidate(ports: ClientPorts, options: ClientOptions, clusterId: string): ClientCore {
  const { onForeignEndpoint: _, ...withoutWarning } = ports;
  const core = new ClientCore(withoutWarning, { ...options, clusterId });
  core.closure.isFinal = true;
  return core;
}

/** Whether a primary was opened before another, and so lacks its writes (docs/internals/standby.md#choosing-a-site). */
export function precedes(core: ClientCore, other: ClientCore): boolean {
  const claimOf = ({ routes }: ClientCore): number => routes.config?.extensions?.standby?.claim ?? 0;
  return claimOf(other) > Math.max(claimOf(core), ORDERED_CLAIM_MIN);
}

/**
 * Reads shard 0, which closes first and opens last, and returns the failure. The config alone proves nothing: the last store of a
 * lost site still reports the role of a primary.
 */
export function readFirstShard(
  core: ClientCore,
  limitMs: number = READ_MS,
): Promise<ClientFailure | undefined> {
  return new Promise((resolve) => {
    const read = new ShardProbe({ shard: 0, depth: core.routes.depthOf(0) }, (failed) =>
      // Every user may send this read. Only one that was revoked after connecting is denied, which is no reason to change sites.
      resolve(failed?.code === 'denied' ? undefined : failed),
    );
    read.deadlineMs = core.deadlineMs(Math.min(READ_MS, limitMs));
    core.submit(read);
  });
}
