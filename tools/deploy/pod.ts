import { get } from 'node:http';
import { get as getSecurely } from 'node:https';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Exit, Running } from '../../test/support/process/running.ts';
import { until } from '../../test/support/process/waits.ts';
import { entrypoint } from './dockerfile.ts';
import { environmentOf, expand, type PodIdentity } from './environment.ts';
import { NAMES_VARIABLE } from './pod-names.ts';
import { portOf } from './policies.ts';
import type { Container, PodSpec, Probe } from './resources.ts';

/**
 * Runs a pod as a local process with the command, arguments, environment, probes and grace period of its
 * manifest. Only paths and addresses differ; see {@link substitutionsOf}.
 */

const root = join(import.meta.dirname, '..', '..');

/** Factor by which the DNS TTL and initial probe delays are shortened. */
export const TIME_SPEEDUP = 7;

/** The local address and paths of a pod. */
export interface PodLocation {
  /** A unique loopback address. */
  readonly address: string;
  /** Local directories by mount path. */
  readonly volumes: Readonly<Record<string, string>>;
  /** The DNS records file; see `pod-names.ts`. */
  readonly names: string;
  /** The URL of the Kubernetes API server, if there is one. */
  readonly apiServer: string | undefined;
}

/** Maps paths and addresses in the image and manifest to their local equivalents. */
function substitutionsOf({
  address,
  volumes,
  apiServer,
}: PodLocation): readonly (readonly [string, string])[] {
  return [
    ['/usr/local/bin/node', process.execPath],
    ['/app/', `${join(root, 'packages', 'cli')}/`],
    // Local pods share one machine, so each must bind only its own address.
    ['[::]', address],
    ['https://kubernetes.default.svc', apiServer ?? `https://${address}`],
    ...Object.entries(volumes),
  ];
}

/** Starts the container's command, or the image's entrypoint, with the container's arguments. */
export function startContainer(container: Container, pod: PodIdentity, home: PodLocation): Running {
  const places = substitutionsOf(home);
  const here = (text: string): string => places.reduce((all, [from, to]) => all.replace(from, to), text);
  const environment = environmentOf(container, pod);
  const args = (container.args ?? []).map((text) => expand(text, environment));
  const [file = '', ...words] = [...(container.command ?? entrypoint), ...args].map(here);
  const variables = Object.entries(environment).map(([name, value]) => [name, here(value)]);
  const env = {
    ...(Object.fromEntries(variables) as Record<string, string>),
    [NAMES_VARIABLE]: home.names,
    NODE_OPTIONS: `--import=${join(import.meta.dirname, 'pod-names.ts')}`,
  };
  return new Running(words, { file, env });
}

/** Waits for a command and returns its standard output. Throws unless it succeeds. */
export async function outputOf(running: Running, what: string): Promise<readonly string[]> {
  const { code, signal } = await running.exit;
  if (code === 0) return running.out;
  throw new Error(`${what} ended with ${code ?? signal}:\n${[...running.out, ...running.err].join('\n')}`);
}

/** Unlike a kubelet, treats an unexpected exit or a persistent probe failure as a test failure. */
export class Pod {
  readonly name: string;
  readonly address: string;
  readonly #identity: PodIdentity;
  readonly #home: PodLocation;
  readonly #container: Container;
  readonly #graceMs: number;
  readonly #running: Running;
  readonly #changed: () => void;
  readonly #stopped = new AbortController();
  readonly #startedMs = performance.now();
  #isReady = false;
  #failure: string | undefined;

  constructor(identity: PodIdentity, spec: PodSpec, home: PodLocation, changed: () => void) {
    const [container] = spec.containers as readonly [Container];
    this.#identity = identity;
    this.#home = home;
    this.name = identity.name;
    this.address = home.address;
    this.#container = container;
    this.#graceMs = (spec.terminationGracePeriodSeconds ?? 30) * 1_000;
    this.#changed = changed;
    this.#running = startContainer(container, identity, home);
    void this.#running.exit.then(({ code, signal }) => {
      if (this.#stopped.signal.aborted) return;
      this.#failure = `it ended by itself (${code ?? signal})`;
      this.#stopped.abort();
      this.#setReady(false);
    });
    void this.#watch();
  }

  get isReady(): boolean {
    return this.#isReady;
  }

  get isStopped(): boolean {
    return this.#stopped.signal.aborted;
  }

  get exit(): Promise<Exit> {
    return this.#running.exit;
  }

  async ready(): Promise<void> {
    await until(
      `pod ${this.name} to be ready`,
      () => {
        this.check();
        return this.#isReady || undefined;
      },
      180_000,
    );
  }

  /** `kubectl exec`: runs a command with the pod's environment and volumes. */
  exec(args: readonly string[]): Running {
    // A real pod reaches its store at the default endpoint, 127.0.0.1.
    const env = [...(this.#container.env ?? []), { name: 'FLOTILLA_ENDPOINTS', value: this.address }];
    return startContainer({ ...this.#container, args, env }, this.#identity, this.#home);
  }

  /** Throws if Kubernetes would have restarted the container. */
  check(): void {
    if (this.#failure === undefined) return;
    const words = this.#running.err.slice(-10).join('\n');
    throw new Error(`pod ${this.name}: ${this.#failure}. It said\n${words}`);
  }

  /** Sends SIGTERM. Throws unless the process exits cleanly within the grace period. */
  async stop(): Promise<void> {
    this.check();
    this.#stopped.abort();
    this.#setReady(false);
    const late = setTimeout(() => {
      this.#failure = `it did not end within ${this.#graceMs} ms`;
      this.#running.signal('SIGKILL');
    }, this.#graceMs);
    const { code } = await this.#running.stop();
    clearTimeout(late);
    if (code !== 0) this.#failure ??= `it ended with exit code ${code}`;
    this.check();
  }

  /** Ends the process without warning, as the loss of its node does. */
  async kill(): Promise<void> {
    this.#stopped.abort();
    this.#setReady(false);
    await this.#running.stop('SIGKILL');
  }

  async #watch(): Promise<void> {
    const { startupProbe, readinessProbe, livenessProbe } = this.#container as Required<Container>;
    for (let failures = 0; !(await this.#runProbe(startupProbe)); ) {
      failures++;
      if (failures === startupProbe.failureThreshold) this.#failure ??= 'it did not start in time';
      if (!(await this.#pause(startupProbe))) return;
    }
    void this.#watchProbe(readinessProbe, false, (isHealthy) => this.#setReady(isHealthy));
    void this.#watchProbe(livenessProbe, true, () => {
      this.#failure ??= 'its liveness probe failed';
    });
  }

  /** Reports each health transition, applying the failure threshold as a kubelet does. */
  async #watchProbe(probe: Probe, wasHealthy: boolean, changed: (isHealthy: boolean) => void): Promise<void> {
    let isHealthy = wasHealthy;
    let failures = 0;
    const firstMs = this.#startedMs + ((probe.initialDelaySeconds ?? 0) * 1_000) / TIME_SPEEDUP;
    do {
      if (performance.now() < firstMs) continue;
      failures = (await this.#runProbe(probe)) ? 0 : failures + 1;
      const before = isHealthy;
      isHealthy = failures === 0 || (isHealthy && failures < (probe.failureThreshold ?? 3));
      if (isHealthy !== before && !this.#stopped.signal.aborted) changed(isHealthy);
    } while (await this.#pause(probe));
  }

  /** Like a kubelet, skips certificate verification. */
  #runProbe({ httpGet, timeoutSeconds = 1 }: Probe): Promise<boolean> {
    const { scheme, path } = httpGet;
    const port = portOf(this.#container, httpGet.port);
    const signal = AbortSignal.timeout(timeoutSeconds * 1_000);
    const options = { host: this.address, port, path, signal, agent: false, rejectUnauthorized: false };
    return new Promise((resolve) => {
      const request = (scheme === 'HTTPS' ? getSecurely : get)(options, (response) => {
        response.resume();
        resolve(response.statusCode === 200);
      });
      request.on('error', () => resolve(false));
    });
  }

  /** False if the pod was stopped meanwhile. */
  async #pause({ periodSeconds = 10 }: Probe): Promise<boolean> {
    const { signal } = this.#stopped;
    await sleep(periodSeconds * 1_000, undefined, { signal }).catch(() => {});
    return !signal.aborted;
  }

  #setReady(isReady: boolean): void {
    this.#isReady = isReady;
    this.#changed();
  }
}
