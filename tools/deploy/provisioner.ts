import type { ControlPlane } from './control-plane.ts';
import { NAMESPACE } from './pod-network.ts';
import type { Labels } from './resources.ts';

/** Emulates a provisioner of local volumes, which pin a pod to the node where it was first scheduled. */

const CLAIMS = `/api/v1/namespaces/${NAMESPACE}/persistentvolumeclaims`;
const CLASS = 'local';

export interface Claim {
  readonly metadata: { readonly name: string; readonly uid: string; readonly annotations?: Labels };
  readonly spec: {
    readonly volumeName?: string;
    readonly accessModes: readonly string[];
    readonly resources: { readonly requests: { readonly storage: string } };
  };
}

export async function createStorageClass(plane: ControlPlane): Promise<void> {
  await plane.call('POST', '/apis/storage.k8s.io/v1/storageclasses', {
    metadata: { name: CLASS, annotations: { 'storageclass.kubernetes.io/is-default-class': 'true' } },
    provisioner: 'flotilla.test/local',
    volumeBindingMode: 'WaitForFirstConsumer',
    allowVolumeExpansion: true,
  });
}

export async function listClaims(plane: ControlPlane): Promise<readonly Claim[]> {
  return (await plane.call<{ items: Claim[] }>('GET', CLAIMS)).items;
}

/** Creates the volume of a claim once the scheduler has selected its node. */
export async function provision(plane: ControlPlane, { metadata, spec }: Claim): Promise<void> {
  const node = metadata.annotations?.['volume.kubernetes.io/selected-node'];
  if (node === undefined || spec.volumeName !== undefined) return;
  const onNode = { key: 'kubernetes.io/hostname', operator: 'In', values: [node] };
  await plane.call('POST', '/api/v1/persistentvolumes', {
    metadata: { name: `volume-${metadata.uid}` },
    spec: {
      storageClassName: CLASS,
      accessModes: spec.accessModes,
      capacity: spec.resources.requests,
      claimRef: { namespace: NAMESPACE, name: metadata.name, uid: metadata.uid },
      local: { path: `/volumes/${metadata.uid}` },
      nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions: [onNode] }] } },
    },
  });
}
