import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Running } from '../../test/support/process/running.ts';
import { pause } from '../../test/support/process/waits.ts';
import { ApiError, type ControlPlane } from './control-plane.ts';
import { Pod } from './pod.ts';
import { NAMESPACE, type PodNetwork, type Volumes } from './pod-network.ts';
import { type Claim, listClaims, provision } from './provisioner.ts';
import type { Labels, PodSpec } from './resources.ts';

/** Emulates the kubelets of a real control plane: runs the pods that it schedules as local processes. */

export const PODS: string = `/api/v1/namespaces/${NAMESPACE}/pods`;
const POLL_MS = 300;

export interface PodObject {
  readonly metadata: {
    readonly name: string;
    readonly uid: string;
    readonly labels: Labels;
    readonly deletionTimestamp?: string;
  };
  readonly spec: PodSpec & { readonly nodeName?: string; readonly serviceAccountName: string };
  readonly status: {
    readonly phase: string;
    readonly conditions?: readonly { readonly type: string; readonly status: string }[];
  };
}

interface Started {
  readonly name: string;
  readonly node: string;
  /** A store, or the container of a job or deployment. */
  readonly process: Pod | Running;
  phase: 'Running' | 'Succeeded' | 'Failed';
  isStopping: boolean;
}

export class Nodes {
  /** Rejects as soon as a store or the emulation fails. Resolves after `stop`. */
  readonly done: Promise<void>;
  readonly #plane: ControlPlane;
  readonly #network: PodNetwork;
  readonly #directory: string;
  /** By pod UID, in order of their start. */
  readonly #started = new Map<string, Started>();
  readonly #lost = new Set<string>();
  #isStopped = false;

  constructor(plane: ControlPlane, network: PodNetwork, directory: string) {
    this.#plane = plane;
    this.#network = network;
    this.#directory = directory;
    this.done = this.#run();
  }

  async add(name: string, zone: string): Promise<void> {
    const capacity = { cpu: '16', memory: '64Gi', pods: '110' };
    await this.#plane.call('POST', '/api/v1/nodes', {
      metadata: { name, labels: { 'kubernetes.io/hostname': name, 'topology.kubernetes.io/zone': zone } },
      status: { capacity, allocatable: capacity, conditions: [{ type: 'Ready', status: 'True' }] },
    });
  }

  /** Kills the node's stores and returns their names. The node never confirms a pod's deletion again. */
  async lose(node: string): Promise<string[]> {
    this.#lost.add(node);
    const taints = ['NoSchedule', 'NoExecute'].map((effect) => ({
      key: 'node.kubernetes.io/unreachable',
      effect,
    }));
    await this.#plane.call('PATCH', `/api/v1/nodes/${node}`, { spec: { taints } });
    const stores = [...this.#started.values()].flatMap(({ node: on, process }) =>
      on === node && process instanceof Pod && !process.isStopped ? [process] : [],
    );
    await Promise.all(stores.map((store) => store.kill()));
    return stores.map(({ name }) => name);
  }

  /** `kubectl exec`. */
  exec(pod: string, args: readonly string[]): Running {
    const { process } = [...this.#started.values()].findLast(({ name }) => name === pod) ?? {};
    if (!(process instanceof Pod)) throw new Error(`no store runs in a pod named ${pod}`);
    return process.exec(args);
  }

  /** Returns all pods that have run for a job or deployment, oldest first. */
  podsOf(job: string): { readonly name: string; readonly container: Running }[] {
    return [...this.#started.values()].flatMap(({ name, process }) =>
      name.startsWith(`${job}-`) && !(process instanceof Pod) ? [{ name, container: process }] : [],
    );
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.allSettled([this.done]);
    const all = [...this.#started.values()];
    await Promise.all(
      all.map(({ process }) => (process instanceof Pod ? process.kill() : process.stop('SIGKILL'))),
    );
  }

  async #run(): Promise<void> {
    while (!this.#isStopped) {
      const { items: pods } = await this.#plane.call<{ items: PodObject[] }>('GET', PODS);
      const claims = await listClaims(this.#plane);
      for (const claim of claims) await provision(this.#plane, claim).catch(ignoreRace);
      for (const pod of pods) await this.#reconcile(pod, claims).catch(ignoreRace);
      for (const { process } of this.#started.values()) if (process instanceof Pod) process.check();
      await pause(POLL_MS);
    }
  }

  async #reconcile(pod: PodObject, claims: readonly Claim[]): Promise<void> {
    const { name, uid, deletionTimestamp } = pod.metadata;
    const { nodeName } = pod.spec;
    if (nodeName === undefined) return;
    if (this.#lost.has(nodeName)) return this.#report(pod, pod.status.phase, false);
    const started = this.#started.get(uid) ?? (await this.#start(pod, nodeName, claims));
    const { process, phase } = started;
    await this.#report(pod, phase, process instanceof Pod ? process.isReady : phase === 'Running');
    if (deletionTimestamp === undefined) return;
    if (phase === 'Running') this.#terminate(started);
    else
      await this.#plane.call('DELETE', `${PODS}/${name}`, { gracePeriodSeconds: 0, preconditions: { uid } });
  }

  async #start(pod: PodObject, node: string, claims: readonly Claim[]): Promise<Started> {
    const { name, uid, labels } = pod.metadata;
    const identity = { name, namespace: NAMESPACE, labels, node };
    const volumes = await this.#mount(pod, claims);
    const process =
      labels['app.kubernetes.io/component'] === 'store'
        ? this.#network.startStore(identity, pod.spec, volumes)
        : this.#network.startJob(identity, pod.spec, volumes);
    const started: Started = { name, node, process, phase: 'Running', isStopping: false };
    this.#started.set(uid, started);
    void process.exit.then(({ code }) => {
      started.phase = code === 0 ? 'Succeeded' : 'Failed';
    });
    return started;
  }

  #terminate(started: Started): void {
    if (started.isStopping) return;
    started.isStopping = true;
    // A store that does not stop cleanly fails its next `check`.
    started.process.stop().catch(() => {});
  }

  /** A claim keeps its directory until it is deleted. A projected volume holds service account credentials. */
  async #mount({ metadata, spec }: PodObject, claims: readonly Claim[]): Promise<Volumes> {
    const volumes: Record<string, string> = {};
    for (const { name, persistentVolumeClaim, projected } of spec.volumes ?? []) {
      const claim = claims.find((each) => each.metadata.name === persistentVolumeClaim?.claimName);
      const directory = join(this.#directory, claim?.metadata.uid ?? `${metadata.uid}-${name}`);
      mkdirSync(directory, { recursive: true });
      volumes[name] = directory;
      if (projected === undefined) continue;
      const path = `/api/v1/namespaces/${NAMESPACE}/serviceaccounts/${spec.serviceAccountName}/token`;
      const { status } = await this.#plane.call<{ status: { token: string } }>('POST', path, {});
      writeFileSync(join(directory, 'token'), status.token);
      writeFileSync(join(directory, 'ca.crt'), this.#plane.ca);
      writeFileSync(join(directory, 'namespace'), NAMESPACE);
    }
    return volumes;
  }

  async #report({ metadata, status }: PodObject, phase: string, isReady: boolean): Promise<void> {
    const ready = isReady ? 'True' : 'False';
    const reported = status.conditions?.find(({ type }) => type === 'Ready')?.status;
    if (status.phase === phase && reported === ready) return;
    const conditions = [{ type: 'Ready', status: ready, lastTransitionTime: new Date().toISOString() }];
    const patch = { metadata: { uid: metadata.uid }, status: { phase, conditions } };
    await this.#plane.call('PATCH', `${PODS}/${metadata.name}/status`, patch);
  }
}

/** The object was created, replaced or deleted since it was listed. The next round sees its new state. */
function ignoreRace(error: unknown): void {
  if (!(error instanceof ApiError)) throw error;
  const isReplaced = error.status === 422 && error.message.includes('metadata.uid');
  if (error.status !== 404 && error.status !== 409 && !isReplaced) throw error;
}
