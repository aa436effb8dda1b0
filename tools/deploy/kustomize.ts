import { execFileSync, spawnSync } from 'node:child_process';
import { devNull } from 'node:os';
import { parseAllDocuments } from 'yaml';
import type { Resource } from './resources.ts';

/** Rendering needs no cluster, so the user's kubeconfig is hidden. */
const env = { ...process.env, KUBECONFIG: devNull };

export const hasKubectl: boolean = spawnSync('kubectl', ['kustomize', '--help'], { env }).status === 0;

/** Returns all resources of a directory with a `kustomization.yaml`. */
export function render(directory: string): Resource[] {
  const text = execFileSync('kubectl', ['kustomize', directory], { encoding: 'utf8', env });
  return parseAllDocuments(text).map((document) => document.toJS() as Resource);
}
