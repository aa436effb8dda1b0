import { readManifest, root } from '../../../tools/pack/manifests.ts';
import { input } from './inputs.ts';
import type { Workspace } from './workspace.ts';

/** Adapts the manifests in `deploy/` to the cluster under test. */

export function image(version: string = readManifest(root).version): string {
  return `${input('FLOTILLA_KUBERNETES_IMAGE')}:${version}`;
}

/** Returns a patch that sets one field of all objects of a kind. */
export function patch(kind: string, path: string, value: unknown): object {
  return { target: { kind }, patch: JSON.stringify([{ op: 'add', path, value }]) };
}

/** The default request would fill a node of a small machine. */
export const smallStores: object = patch(
  'StatefulSet',
  '/spec/template/spec/containers/0/resources/requests',
  {
    cpu: '100m',
    memory: '1Gi',
  },
);

/** Writes an overlay that sets the namespace and the image of a directory of `deploy/`. */
export function writeOverlay(
  workspace: Workspace,
  name: string,
  base: string,
  patches: readonly object[] = [],
  components: readonly string[] = [],
): void {
  const ownBinding = patch(
    'ClusterRoleBinding',
    '/metadata/name',
    `flotilla-node-reader-${workspace.namespace}`,
  );
  workspace.write(`${name}/kustomization.yaml`, {
    resources: [`../deploy/${base}`],
    components: components.map((component) => `../deploy/components/${component}`),
    namespace: workspace.namespace,
    images: [{ name: 'flotilla', newName: input('FLOTILLA_KUBERNETES_IMAGE') }],
    patches: [ownBinding, ...patches],
  });
}

/** Adapts the call of a script to an overlay that `writeOverlay` wrote. */
export function ownOverlay(name: string): Record<string, string> {
  return { 'production/deploy': 'deploy', production: name };
}

/** Creates the file that the scripts ask for in an overlay that `kubernetes init` did not write. */
export async function writeInstallationId(workspace: Workspace, name: string): Promise<void> {
  workspace.write(
    `${name}/installation-id`,
    await workspace.get(`namespace/${workspace.namespace}`, '.metadata.uid'),
  );
}
