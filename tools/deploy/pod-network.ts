import { renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Running } from '../../test/support/process/running.ts';
import type { PodIdentity } from './environment.ts';
import { Pod, type PodLocation, startContainer, TIME_SPEEDUP } from './pod.ts';
import type { Names } from './pod-names.ts';
import { DNS_TTL_SECONDS } from './policies.ts';
import type { Container, PodSpec, Service } from './resources.ts';

/** Starts pods on loopback addresses of their own and publishes their DNS records; see `pod-names.ts`. */

export const NAMESPACE = 'default';

/** Local directories by volume name. */
export type Volumes = Readonly<Record<string, string>>;

export class PodNetwork {
  /** Path of the DNS records file, for processes that resolve names in this cluster. */
  readonly names: string;
  readonly #services: readonly Service[];
  readonly #apiServer: string | undefined;
  /** The latest store pod of each name. */
  readonly #pods = new Map<string, Pod>();
  /** Published addresses by pod name. A record remains stale for a while after a restart. */
  readonly #addresses = new Map<string, string>();
  /** A random loopback subnet, so that pod addresses rarely collide between clusters. */
  readonly #subnet = `127.${1 + Math.floor(Math.random() * 254)}.${Math.floor(Math.random() * 256)}`;
  #lastHost = 0;

  /** `apiServer` is the URL that replaces the in-cluster one. */
  constructor(services: readonly Service[], directory: string, apiServer?: string) {
    this.#services = services;
    this.#apiServer = apiServer;
    this.names = join(directory, 'names.json');
    this.#publish();
  }

  startStore(identity: PodIdentity, spec: PodSpec, volumes: Volumes): Pod {
    const { name } = identity;
    const pod = new Pod(identity, spec, this.#locate(spec, volumes), () => this.#publish());
    this.#pods.set(name, pod);
    const register = (): void => {
      if (this.#pods.get(name) !== pod || pod.isStopped) return;
      this.#addresses.set(name, pod.address);
      this.#publish();
    };
    if (this.#addresses.has(name)) setTimeout(register, (DNS_TTL_SECONDS * 1_000) / TIME_SPEEDUP);
    else register();
    return pod;
  }

  startJob(identity: PodIdentity, spec: PodSpec, volumes: Volumes): Running {
    return startContainer(spec.containers[0] as Container, identity, this.#locate(spec, volumes));
  }

  #locate({ containers }: PodSpec, volumes: Volumes): PodLocation {
    const mounts = containers.flatMap(({ volumeMounts = [] }) => volumeMounts);
    return {
      address: `${this.#subnet}.${++this.#lastHost}`,
      volumes: Object.fromEntries(mounts.map(({ name, mountPath }) => [mountPath, volumes[name] as string])),
      names: this.names,
      apiServer: this.#apiServer,
    };
  }

  /** Writes the current DNS records of services, and of the pods behind headless services. */
  #publish(): void {
    const found = this.#services.flatMap(({ metadata, spec }): [string, string[]][] => {
      if (spec.clusterIP === 'None') {
        return [...this.#addresses].map(([name, address]) => [`${name}.${metadata.name}`, [address]]);
      }
      const pods = [...this.#pods.values()].filter(
        ({ isReady, isStopped }) => !isStopped && (isReady || spec.publishNotReadyAddresses === true),
      );
      return [[metadata.name as string, pods.map(({ address }) => address)]];
    });
    const names: Names = Object.fromEntries(
      found.flatMap(([name, addresses]) => [
        [name, addresses],
        [`${name}.${NAMESPACE}.svc`, addresses],
      ]),
    );
    // Rename atomically, so that readers never see a partial file.
    writeFileSync(`${this.names}.new`, JSON.stringify(names));
    renameSync(`${this.names}.new`, this.names);
  }
}
