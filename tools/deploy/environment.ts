import type { Container, Labels } from './resources.ts';

/** Computes a container's environment from its manifest and pod, as Kubernetes does. */

interface PodIdentity {
  readonly name: string;
  readonly namespace: string;
  readonly labels: Labels;
  readonly node: string;
}

const fields: Readonly<Record<string, (pod: PodIdentity) => string>> = {
  'metadata.name': ({ name }) => name,
  'metadata.namespace': ({ namespace }) => namespace,
  'spec.nodeName': ({ node }) => node,
};

function fieldOf(pod: PodIdentity, path: string): string {
  const label = /^metadata\.labels\['(.+)'\]$/.exec(path)?.[1];
  if (label !== undefined) return pod.labels[label] ?? '';
  const read = fields[path];
  if (read === undefined) throw new Error(`tools/deploy/environment.ts does not know the field ${path} yet`);
  return read(pod);
}

/** Resolves the variables in order. Each may reference earlier ones. */
export function environmentOf(container: Container, pod: PodIdentity): Record<string, string> {
  const variables: Record<string, string> = {};
  for (const { name, value = '', valueFrom } of container.env ?? []) {
    variables[name] =
      valueFrom === undefined ? expand(value, variables) : fieldOf(pod, valueFrom.fieldRef.fieldPath);
  }
  return variables;
}

/** Expands `$(NAME)` references. Unknown references are left unchanged. */
function expand(text: string, variables: Readonly<Record<string, string>>): string {
  return text.replace(/\$\((\w+)\)/g, (whole, name: string) => variables[name] ?? whole);
}
