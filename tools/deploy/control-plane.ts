import { randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { Authority } from '../../test/security/certificates.ts';
import { freePorts } from '../../test/support/process/resources.ts';
import { Running } from '../../test/support/process/running.ts';
import { pause, until } from '../../test/support/process/waits.ts';

/** A real Kubernetes control plane on 127.0.0.1, with its own credentials and kubeconfig. It has no nodes. */

/** Without the node lifecycle controller, nodes need no heartbeats. */
const controllers = [
  'statefulset',
  'deployment',
  'replicaset',
  'job',
  'disruption',
  'serviceaccount',
  'garbagecollector',
  'persistentvolume-binder',
  'pvc-protection',
  'pv-protection',
];

export class ApiError extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

export class ControlPlane {
  readonly url: string;
  readonly ca: string;
  readonly #directory: string;
  readonly #kubeconfig: string;
  readonly #token = randomUUID();
  readonly #processes: Running[] = [];

  private constructor(directory: string, port: number, ca: string) {
    this.url = `https://127.0.0.1:${port}`;
    this.ca = ca;
    this.#directory = directory;
    this.#kubeconfig = join(directory, 'kubeconfig');
  }

  /** Runs the programs found on PATH, with their state in `directory`. */
  static async start(directory: string): Promise<ControlPlane> {
    const port = await freePorts(3);
    const authority = await Authority.make();
    const { cert, key } = await authority.issue([], { more: [{ type: 'ip', value: '127.0.0.1' }] });
    const plane = new ControlPlane(directory, port, authority.ca);
    plane.#writeKubeconfig();
    plane.#startApiServer(port, plane.#startEtcd(port + 1, port + 2), cert, key);
    // The controller manager exits if the API server does not become healthy soon.
    await plane.#waitFor('/readyz');
    const common = { kubeconfig: plane.#kubeconfig, 'secure-port': 0, 'leader-elect': false };
    plane.#run('kube-controller-manager', { ...common, controllers: controllers.join(',') });
    plane.#run('kube-scheduler', common);
    await plane.#waitFor('/api/v1/namespaces/default/serviceaccounts/default');
    return plane;
  }

  /** Sends a request as the administrator. A PATCH is a strategic merge patch. */
  async call<T>(method: 'GET' | 'POST' | 'PATCH' | 'DELETE', path: string, body?: object): Promise<T> {
    const payload = body === undefined ? '' : JSON.stringify(body);
    const headers = {
      authorization: `Bearer ${this.#token}`,
      'content-type': method === 'PATCH' ? 'application/strategic-merge-patch+json' : 'application/json',
      'content-length': Buffer.byteLength(payload),
    };
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request(this.url + path, { method, headers, ca: this.ca }, resolve)
        .on('error', reject)
        .end(payload);
    });
    const { statusCode = 0 } = response;
    const reply = await text(response);
    if (statusCode >= 300) throw new ApiError(statusCode, `${method} ${path}: ${statusCode} ${reply}`);
    return (response.headers['content-type'] === 'application/json' ? JSON.parse(reply) : reply) as T;
  }

  /** Starts a shell command in which kubectl uses this control plane. */
  shell(command: string, cwd: string): Running {
    const env = { KUBECONFIG: this.#kubeconfig, KUBECACHEDIR: join(this.#directory, 'cache') };
    return new Running(['-c', `exec ${command}`], { file: 'sh', cwd, env });
  }

  /** The state is disposable, so nothing needs a graceful shutdown. */
  async stop(): Promise<void> {
    await Promise.all(this.#processes.map((running) => running.stop('SIGKILL')));
  }

  #writeKubeconfig(): void {
    const cluster = { server: this.url, 'certificate-authority': this.#write('ca.crt', this.ca) };
    const config = {
      apiVersion: 'v1',
      kind: 'Config',
      clusters: [{ name: 'test', cluster }],
      users: [{ name: 'test', user: { token: this.#token } }],
      contexts: [{ name: 'test', context: { cluster: 'test', user: 'test' } }],
      'current-context': 'test',
    };
    writeFileSync(this.#kubeconfig, JSON.stringify(config));
  }

  /** Returns the client URL. */
  #startEtcd(clientPort: number, peerPort: number): string {
    const client = `http://127.0.0.1:${clientPort}`;
    const peer = `http://127.0.0.1:${peerPort}`;
    this.#run('etcd', {
      'data-dir': join(this.#directory, 'etcd'),
      'unsafe-no-fsync': true,
      'listen-client-urls': client,
      'advertise-client-urls': client,
      'listen-peer-urls': peer,
      'initial-advertise-peer-urls': peer,
      'initial-cluster': `default=${peer}`,
    });
    return client;
  }

  #startApiServer(port: number, etcd: string, cert: string, key: string): void {
    const certFile = this.#write('api.crt', cert);
    const keyFile = this.#write('api.key', key);
    this.#run('kube-apiserver', {
      'etcd-servers': etcd,
      'bind-address': '127.0.0.1',
      'advertise-address': '127.0.0.1',
      'secure-port': port,
      // A loopback address cannot be published as an endpoint.
      'endpoint-reconciler-type': 'none',
      'tls-cert-file': certFile,
      'tls-private-key-file': keyFile,
      'token-auth-file': this.#write('tokens.csv', `${this.#token},admin,admin,system:masters\n`),
      'authorization-mode': 'RBAC',
      'service-account-issuer': 'test',
      'service-account-key-file': certFile,
      'service-account-signing-key-file': keyFile,
      'service-cluster-ip-range': '10.96.0.0/24',
      // Only the node lifecycle controller would remove this plugin's taint from a new node.
      'disable-admission-plugins': 'TaintNodesByCondition',
    });
  }

  async #waitFor(path: string): Promise<void> {
    const poll = async (): Promise<unknown> => {
      const ended = this.#processes.find(({ running }) => !running);
      if (ended !== undefined)
        throw new Error(`the control plane failed:\n${ended.err.slice(-20).join('\n')}`);
      return this.call('GET', path).catch(() => pause(500));
    };
    await until(path, poll, 180_000);
  }

  #write(name: string, content: string): string {
    const path = join(this.#directory, name);
    writeFileSync(path, content);
    return path;
  }

  #run(file: string, flags: Readonly<Record<string, string | number | boolean>>): void {
    const args = Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
    this.#processes.push(new Running(args, { file, cwd: this.#directory }));
  }
}
