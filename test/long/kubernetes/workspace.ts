import assert from 'node:assert/strict';
import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join, resolve } from 'node:path';
import { temporaryDirectory } from '../../support/process/resources.ts';
import { commandLine, type Environment, Running, root } from '../../support/process/running.ts';
import { pause, until } from '../../support/process/waits.ts';
import { input } from './inputs.ts';
import { recipe, substitute } from './manual.ts';

/** Only a hung step should reach this. A rollout takes minutes. */
const TIMEOUT_SECONDS = 600;

/** A recipe copies these variables into a secret, so those of the caller must not reach it. */
const withoutAwsVariables: Environment = Object.fromEntries(
  Object.keys(process.env).flatMap((name) => (name.startsWith('AWS_') ? [[name, undefined]] : [])),
);

export async function eventually(what: string, isTrue: () => boolean | Promise<boolean>): Promise<void> {
  await until(what, async () => (await isTrue()) || pause(2_000), 1_000 * TIMEOUT_SECONDS);
}

type Values = Readonly<Record<string, string>>;

/** Selects a block of a section, counted from 0. */
interface RecipePart {
  readonly block?: number;
}

/** An operator's shell: a directory with a copy of `deploy/`, the command `flotilla`, and kubectl for one namespace. */
export class Workspace {
  readonly namespace: string;
  readonly directory: string;
  /** Variables for every command. */
  exported: Environment = {};

  private constructor(namespace: string, directory: string) {
    this.namespace = namespace;
    this.directory = directory;
  }

  /** The namespace must not exist, because `deleteNamespace` destroys its data. */
  static async create(namespace: string): Promise<Workspace> {
    const workspace = new Workspace(namespace, temporaryDirectory());
    cpSync(join(root, 'deploy'), join(workspace.directory, 'deploy'), { recursive: true });
    workspace.write('bin/flotilla', `#!/bin/sh\nexec ${commandLine([])} "$@"\n`, 0o700);
    const KUBECONFIG = resolve(input('FLOTILLA_KUBECONFIG'));
    await workspace.run('kubectl config view --minify --flatten >kubeconfig', { KUBECONFIG });
    await workspace.run(`kubectl config set-context --current --namespace=${namespace}`);
    const existing = await workspace.run(`kubectl get namespace ${namespace} --ignore-not-found`);
    assert.equal(existing, '', `the namespace ${namespace} exists: the tests need a cluster of their own`);
    return workspace;
  }

  async createNamespace(): Promise<void> {
    await this.run(`kubectl create namespace ${this.namespace}`);
    await this.run(`kubectl label namespace ${this.namespace} pod-security.kubernetes.io/enforce=restricted`);
  }

  async deleteNamespace(): Promise<void> {
    await this.run(`kubectl delete namespace ${this.namespace} --ignore-not-found`);
  }

  read(path: string): string {
    return readFileSync(join(this.directory, path), 'utf8');
  }

  write(path: string, content: string | object, mode = 0o600): void {
    const file = join(this.directory, path);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, typeof content === 'string' ? content : JSON.stringify(content), { mode });
  }

  /** Replaces texts in a file. Each of them must occur. */
  edit(path: string, values: Values): void {
    this.write(path, substitute(this.read(path), values));
  }

  /** Starts a shell script. `timeout` passes a signal on to all of its processes. */
  start(script: string, variables: Environment = {}): Running {
    const env = {
      ...withoutAwsVariables,
      ...this.exported,
      PATH: [join(this.directory, 'bin'), process.env.PATH].join(delimiter),
      KUBECONFIG: join(this.directory, 'kubeconfig'),
      KUBECACHEDIR: join(this.directory, 'cache'),
      // In a pod, kubectl would otherwise fall back to that pod's cluster.
      KUBERNETES_SERVICE_HOST: undefined,
      ...variables,
    };
    const args = ['--verbose', `${TIMEOUT_SECONDS}`, 'bash', '-o', 'pipefail', '-c', script];
    return new Running(args, { file: 'timeout', cwd: this.directory, env });
  }

  /** Returns the standard output of a shell script, which must succeed. */
  async run(script: string, variables: Environment = {}): Promise<string> {
    const { exit, out, err } = this.start(script, variables);
    const { code } = await exit;
    if (code !== 0) throw new Error([script, `ended with exit code ${code}:`, ...out, ...err].join('\n'));
    return out.join('\n');
  }

  /** Returns a recipe of the manual, with this namespace and `values` in place of its examples. */
  commands(heading: string, values: Values = {}, { block }: RecipePart = {}): string {
    return substitute(recipe(heading, block), values).replace(/\bshop\b/g, this.namespace);
  }

  async follow(heading: string, values: Values = {}, part: RecipePart = {}): Promise<string> {
    const startedMs = performance.now();
    const output = await this.run(this.commands(heading, values, part));
    console.log(`${heading}: ${Math.round((performance.now() - startedMs) / 1_000)} s`);
    return output;
  }

  /** Follows a recipe, and stops its script with a signal when that begins a step. */
  async followUntil(
    step: string,
    heading: string,
    values: Values = {},
    part: RecipePart = {},
  ): Promise<void> {
    const running = this.start(this.commands(heading, values, part));
    await running.line(new RegExp(`^==> ${step}`));
    const exit = running.stop();
    // A command that is just starting misses the signal, and Bash waits for it. `timeout` passes on only the first signal.
    while ((await Promise.race([exit, pause(1_000)])) === undefined)
      await this.run(`kill -- -${running.pid} || true`);
  }

  /** Evaluates a JSONPath expression on objects, as in `get('pod/flotilla-0', '.spec.nodeName')`. */
  get(objects: string, path: string): Promise<string> {
    return this.run(`kubectl get ${objects} --output='jsonpath={${path}}'`);
  }

  /** Evicts a pod as `kubectl drain` does, subject to its disruption budget. */
  async evict(name: string): Promise<void> {
    this.write('eviction.json', { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name } });
    const path = `/api/v1/namespaces/${this.namespace}/pods/${name}/eviction`;
    await this.run(`kubectl create --raw ${path} -f eviction.json`);
  }

  /** Returns the objects, warnings and logs that may explain a failure. */
  describe(): Promise<string> {
    const kubectl = 'kubectl --request-timeout=20s';
    return this.run(`
      ${kubectl} get nodes,pods,jobs,persistentvolumeclaims --output=wide
      ${kubectl} events --types=Warning | tail -n 20
      for pod in $(${kubectl} get pods --output=name); do ${kubectl} logs --all-containers --prefix --tail=20 $pod; done
    `).catch(String);
  }
}
