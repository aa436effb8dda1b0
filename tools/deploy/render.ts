import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse, parseAllDocuments } from 'yaml';
import type { Labels, Resource } from './resources.ts';

/**
 * Implements the subset of `kubectl kustomize` that `deploy/` uses, so that manifests can be tested without
 * kubectl. Unsupported fields are rejected. A test compares the output with kubectl's if it is installed.
 */

interface Kustomization {
  readonly resources?: readonly string[];
  readonly components?: readonly string[];
  readonly configMapGenerator?: readonly ConfigMapSource[];
  readonly images?: readonly { readonly name: string; readonly newTag: string }[];
  readonly patches?: readonly { readonly target: { readonly kind: string }; readonly patch: string }[];
}

/** Generates a ConfigMap from files, without a content hash in its name. */
interface ConfigMapSource {
  readonly name: string;
  readonly files: readonly string[];
  readonly options: { readonly disableNameSuffixHash: true; readonly labels: Labels };
}

interface Operation {
  readonly op: 'add' | 'remove' | 'replace';
  readonly path: string;
  readonly value?: unknown;
}

type Node = Record<string, unknown>;

const known = ['apiVersion', 'kind', 'resources', 'components', 'configMapGenerator', 'images', 'patches'];

/** All resources of a folder with a `kustomization.yaml`. */
export function render(directory: string): Resource[] {
  return build(directory, []);
}

/** Adds a folder's resources to `given`, then applies its components and patches to all of them. */
function build(directory: string, given: readonly Resource[]): Resource[] {
  const file = join(directory, 'kustomization.yaml');
  const kustomization = parse(readFileSync(file, 'utf8')) as Kustomization;
  const unknown = Object.keys(kustomization).find((key) => !known.includes(key));
  if (unknown !== undefined)
    throw new Error(`${file}: tools/deploy/render.ts does not know "${unknown}" yet`);
  const { components = [], patches = [], images = [] } = kustomization;
  const own = (kustomization.resources ?? []).flatMap((name) => {
    const path = join(directory, name);
    return name.endsWith('.yaml') ? readResources(path) : render(path);
  });
  const maps = (kustomization.configMapGenerator ?? []).map((source) => configMap(directory, source));
  let resources = [...given, ...own, ...maps];
  for (const name of components) resources = build(join(directory, name), resources);
  for (const { target, patch } of patches) {
    const hit = resources.filter(({ kind }) => kind === target.kind);
    if (hit.length === 0) throw new Error(`${file}: a patch is for a ${target.kind}, and there is none`);
    for (const resource of hit)
      for (const operation of parse(patch) as Operation[]) apply(resource, operation);
  }
  for (const image of images) for (const resource of resources) tag(resource, image);
  return resources;
}

function configMap(directory: string, { name, files, options }: ConfigMapSource): Resource {
  const data = Object.fromEntries(files.map((file) => [file, readFileSync(join(directory, file), 'utf8')]));
  const { labels } = options;
  return { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name, labels }, data } as Resource;
}

/** Parses the resources in one file, without patches. */
export function readResources(file: string): Resource[] {
  return parseAllDocuments(readFileSync(file, 'utf8')).map((document) => {
    if (document.errors[0] !== undefined) throw document.errors[0];
    // Deep-copy to expand YAML aliases, so that a patch changes only one occurrence.
    return JSON.parse(JSON.stringify(document.toJS())) as Resource;
  });
}

/** Applies one JSON Patch operation (RFC 6902). Array insertion is supported only at the end. */
function apply(resource: Resource, { op, path, value }: Operation): void {
  const steps = path.split('/').map((step) => step.replace('~1', '/'));
  const last = steps.pop() as string;
  let node = resource as unknown as Node;
  for (const step of steps.slice(1)) node = node?.[step] as Node;
  if (Array.isArray(node) && last === '-') {
    node.push(value);
    return;
  }
  const isThere = node !== undefined && last in node;
  if (node === undefined || isThere !== (op !== 'add')) {
    throw new Error(`a patch cannot ${op} ${path} of the ${resource.kind}`);
  }
  if (op === 'remove') delete node[last];
  else node[last] = value;
}

function tag(node: unknown, image: { readonly name: string; readonly newTag: string }): void {
  if (typeof node !== 'object' || node === null) return;
  const fields = node as Node;
  if (fields.image === image.name) fields.image = `${image.name}:${image.newTag}`;
  for (const value of Object.values(fields)) tag(value, image);
}
