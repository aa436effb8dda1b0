import { copyFileSync, mkdirSync, mkdtempSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Running } from '../../test/support/process/running.ts';
import type { MockApi } from './mock-api.ts';
import { outputOf, type Pod } from './pod.ts';
import { NAMESPACE, PodNetwork, type Volumes } from './pod-network.ts';
import {
  type Deployment,
  type Job,
  ofKind,
  type PodSpec,
  type Resource,
  type StatefulSet,
} from './resources.ts';

/**
 * Runs rendered manifests as local processes without a control plane, emulating the Kubernetes controllers for
 * a StatefulSet and jobs.
 */

export class PodCluster {
  /** Path of the DNS records file, for processes that resolve names in this cluster. */
  readonly names: string;
  readonly #network: PodNetwork;
  readonly #set: StatefulSet;
  readonly #directory: string;
  readonly #secrets: Readonly<Record<string, string>>;
  readonly #api: MockApi | undefined;
  readonly #pods: Pod[] = [];

  /** `directory` holds volumes and DNS records. `secrets` maps secret names to directories. */
  constructor(
    resources: readonly Resource[],
    directory: string,
    secrets: Readonly<Record<string, string>> = {},
    api?: MockApi,
  ) {
    const [set] = ofKind(resources, 'StatefulSet');
    if (set === undefined) throw new Error('there is no StatefulSet to run');
    this.#set = set;
    this.#directory = directory;
    this.#secrets = secrets;
    this.#network = new PodNetwork(ofKind(resources, 'Service'), directory, api?.url);
    this.#api = api;
    this.names = this.#network.names;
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
  exec(...args: readonly string[]): Promise<readonly string[]> {
    const [pod] = this.#pods as [Pod];
    return outputOf(pod.exec(args), `${pod.name}: flotilla ${args.join(' ')}`);
  }

  /** Runs a job to completion and resolves to its output. A failure is an error and is not retried. */
  run(job: Job): Promise<readonly string[]> {
    return outputOf(this.startOne(job), job.metadata.name ?? '');
  }

  /** Starts one pod of a workload, without probes or DNS records. */
  startOne({ metadata: { name = '' }, spec: { template } }: Job | Deployment): Running {
    const identity = { name, namespace: NAMESPACE, labels: template.metadata.labels ?? {}, node: 'node-0' };
    return this.#network.startJob(identity, template.spec, this.#mountSecrets(template.spec));
  }

  async #ready(): Promise<void> {
    await Promise.all(this.#pods.map((pod) => pod.ready()));
  }

  #startPod(ordinal: number): void {
    const { template, volumeClaimTemplates } = this.#set.spec;
    const name = `${this.#set.metadata.name}-${ordinal}`;
    const volumes = { ...this.#mountSecrets(template.spec) };
    for (const { metadata } of volumeClaimTemplates) {
      const claim = join(this.#directory, `${metadata.name}-${name}`);
      mkdirSync(claim, { recursive: true });
      volumes[metadata.name as string] = claim;
    }
    // Kubernetes 1.35 adds this label.
    const labels = { ...template.metadata.labels, 'topology.kubernetes.io/zone': `zone-${ordinal % 3}` };
    const identity = { name, namespace: NAMESPACE, labels, node: `node-${ordinal}` };
    this.#pods[ordinal] = this.#network.startStore(identity, template.spec, volumes);
  }

  /** Gives each volume a new directory, with the selected files of its secret if it has one. */
  #mountSecrets({ volumes = [] }: PodSpec): Volumes {
    const mounted: Record<string, string> = {};
    for (const { name, secret, projected } of volumes) {
      const directory = mkdtempSync(join(this.#directory, `${name}-`));
      mounted[name] = (projected && this.#api?.credentials) ?? directory;
      if (secret === undefined) continue;
      const source = this.#secrets[secret.secretName] as string;
      const items = secret.items ?? readdirSync(source).map((key) => ({ key, path: key }));
      for (const { key, path } of items) copyFileSync(join(source, key), join(directory, path));
    }
    return mounted;
  }
}
