import type { TimerId } from '@flotilla/ports';
import type { ClusterConfig } from '@flotilla/wire';
import type { ClientPorts } from '../options.ts';
import type { Channel, ChannelEnd } from './channel.ts';
import { probe } from './probe.ts';

/** Short-lived clients close before this delay, and avoid the additional handshakes. */
const PROBE_DELAY_MS = 1000;

/**
 * Reports the endpoints that belong to another cluster than the client. It never fails or delays a call, because a
 * foreign store must not stop the clients of a sound cluster.
 */
export class ForeignEndpoints {
  readonly #ports: ClientPorts;
  readonly #endpoints: ReadonlySet<string>;
  readonly #foreign = new Set<string>();
  /** Empty until the client has reached its cluster. If it never does, its error names the endpoints. */
  #clusterId = '';
  #timer: TimerId | undefined;
  #probes: readonly Channel[] = [];

  constructor(ports: ClientPorts, endpoints: readonly string[]) {
    this.#ports = ports;
    this.#endpoints = new Set(endpoints);
  }

  /** After the first config, probes the endpoints that it does not list. The client might otherwise never dial them. */
  onConfig(clusterId: string, { stores }: ClusterConfig): void {
    const report = this.#ports.onForeignEndpoint;
    if (report === undefined || this.#clusterId !== '') return;
    this.#clusterId = clusterId;
    for (const address of this.#foreign) report(address, clusterId);

    const advertised = new Set(stores.map(({ address }) => address));
    const unlisted = [...this.#endpoints.difference(advertised)];
    if (unlisted.length === 0 || this.#endpoints.size === 1) return;
    // Unlisted endpoints are usually other names of the same stores, unless they outnumber them.
    const delayMs = this.#endpoints.size > stores.length ? 0 : PROBE_DELAY_MS;
    this.#timer = this.#ports.timers.set(delayMs, () => {
      this.#timer = undefined;
      this.#probes = unlisted.map((address) =>
        probe(this.#ports, address, (store) => {
          if (store !== undefined && store.clusterId !== clusterId) this.#add(address);
        }),
      );
    });
  }

  onFailure(address: string, { refusal }: ChannelEnd): void {
    if (refusal === 'wrong-cluster' && this.#endpoints.has(address)) this.#add(address);
  }

  stop(): void {
    if (this.#timer !== undefined) this.#ports.timers.clear(this.#timer);
    for (const channel of this.#probes) channel.close('the client was closed');
  }

  #add(address: string): void {
    if (this.#foreign.has(address)) return;
    this.#foreign.add(address);
    if (this.#clusterId !== '') this.#ports.onForeignEndpoint?.(address, this.#clusterId);
  }
}
