import { mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Running } from '../../test/process/harness/running.ts';
import { Pod, type PodLocation, startContainer, TIME_SPEEDUP } from './pod.ts';
import type { Names } from './pod-names.ts';
import { DNS_TTL_SECONDS } from './policies.ts';
import { type Job, type Labels, ofKind, type Resource, type StatefulSet } from './resources.ts';

/**
 * Runs rendered manifests as local processes, emulating the Kubernetes controllers for a StatefulSet, its
 * services and jobs. See `pod.ts` for pods and `pod-names.ts` for DNS.
 */

const NAMESPACE = 'default';

export class PodCluster {
  /** Path of the DNS records file, for processes that resolve names in this cluster. */
  readonly names: string;
  readonly #resources: readonly Resource[];
  readonly #set: StatefulSet;
  readonly #directory: string;
  readonly #secrets: Readonly<Record<string, string>>;
  readonly #pods: Pod[] = [];
  /** Published addresses by pod name. A record remains stale for a while after a restart. */
  readonly #podAddresses = new Map<string, string>();
  /** A random loopback subnet, so that pod addresses rarely collide between clusters. */
  readonly #network = `127.${1 + Math.floor(Math.random() * 254)}.${Math.floor(Math.random() * 256)}`;
  #lastHost = 0;

  /** `directory` holds volumes and DNS records. `secrets` maps secret names to directories. */
  constructor(
    resources: readonly Resource[],
    directory: string,
    secrets: Readonly<Record<string, string>> = {},
  ) {
    const [set] = ofKind(resources, 'StatefulSet');
    if (set === undefined) throw new Error('there is no StatefulSet to run');
    this.#resources = resources;
    this.#set = set;
    this.#directory = directory;
    this.#secrets = secrets;
    this.names = join(directory, 'names.json');
    this.#publish();
  }

  /** Starts the number of replicas given in the manifest. */
  start(): Promise<void> {
    return this.scale(this.#set.spec.replicas);
  }

  /**
   * Adds pods in parallel, or removes those with the highest ordinals. Resolves when all are ready or
   * stopped.
   */
  async scale(replicas: number): Promise<void> {
    while (this.#pods.length < replicas) this.#startPod(this.#pods.length);
    await Promise.all(this.#pods.splice(replicas).map((pod) => pod.stop()));
    await this.#ready();
  }

  /** Stops all pods and keeps their volumes. */
  stop(): Promise<void> {
    return this.scale(0);
  }

  /** `kubectl rollout restart`: one pod after the other, from the last to the first. */
  async restart(): Promise<void> {
    for (let ordinal = this.#pods.length - 1; ordinal >= 0; ordinal--) {
      await this.#pods[ordinal]?.stop();
      this.#startPod(ordinal);
      await this.#ready();
    }
  }

  /** `kubectl exec` in the first pod; resolves to what the command printed. */
  async exec(...args: readonly string[]): Promise<readonly string[]> {
    const [pod] = this.#pods as [Pod];
    const running = pod.exec(args);
    return finished(running, `${pod.name}: flotilla ${args.join(' ')}`);
  }

  /**
   * Runs a job to completion and resolves to its output. A failed container is an error and is not retried.
   */
  async run({ metadata, spec }: Job): Promise<readonly string[]> {
    const name = `${metadata.generateName}x`;
    const { initContainers = [], containers } = spec.template.spec;
    const lines: string[] = [];
    for (const container of [...initContainers, ...containers]) {
      const running = startContainer(container, this.#identity(name, metadata.labels), this.#home());
      lines.push(...(await finished(running, `${name}: ${container.name}`)));
    }
    return lines;
  }

  async #ready(): Promise<void> {
    await Promise.all(this.#pods.map((pod) => pod.ready()));
  }

  #startPod(ordinal: number): void {
    const { template } = this.#set.spec;
    const name = `${this.#set.metadata.name}-${ordinal}`;
    const home = this.#home(this.#volumesOf(name));
    const labels = { ...template.metadata.labels, 'topology.kubernetes.io/zone': `zone-${ordinal % 3}` };
    const pod = new Pod(this.#identity(name, labels), template.spec, home, () => this.#publish());
    this.#pods[ordinal] = pod;
    const find = (): void => {
      if (this.#pods[ordinal] !== pod) return;
      this.#podAddresses.set(name, pod.address);
      this.#publish();
    };
    if (this.#podAddresses.has(name)) setTimeout(find, (DNS_TTL_SECONDS * 1_000) / TIME_SPEEDUP);
    else find();
  }

  /** Maps a pod's mount paths to the directories of its volume claims and the shared secrets. */
  #volumesOf(pod: string): PodLocation['volumes'] {
    const { template, volumeClaimTemplates } = this.#set.spec;
    const directories = new Map<string, string>();
    for (const { metadata } of volumeClaimTemplates) {
      const claim = join(this.#directory, `${metadata.name}-${pod}`);
      mkdirSync(claim, { recursive: true });
      directories.set(metadata.name as string, claim);
    }
    for (const { name, secret } of template.spec.volumes ?? []) {
      directories.set(name, this.#secrets[secret?.secretName ?? ''] as string);
    }
    const mounts = template.spec.containers.flatMap(({ volumeMounts = [] }) => volumeMounts);
    return Object.fromEntries(
      mounts.map(({ name, mountPath }) => [mountPath, directories.get(name) as string]),
    );
  }

  #identity(name: string, labels: Labels = {}) {
    return { name, namespace: NAMESPACE, labels };
  }

  #home(volumes: PodLocation['volumes'] = {}): PodLocation {
    this.#lastHost++;
    return { address: `${this.#network}.${this.#lastHost}`, volumes, names: this.names };
  }

  /** Writes the current DNS records of services, and of the pods behind headless services. */
  #publish(): void {
    const found = ofKind(this.#resources, 'Service').flatMap(({ metadata, spec }): [string, string[]][] => {
      if (spec.clusterIP === 'None') {
        return [...this.#podAddresses].map(([name, address]) => [`${name}.${metadata.name}`, [address]]);
      }
      const pods = this.#pods.filter(({ isReady }) => isReady || spec.publishNotReadyAddresses === true);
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

async function finished(running: Running, what: string): Promise<readonly string[]> {
  const { code } = await running.exit;
  if (code !== 0) throw new Error(`${what} ended with ${code}: ${running.err.join('\n')}`);
  return running.out;
}
