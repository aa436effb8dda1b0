import type { Settings } from './settings.ts';

/** Without this transformer, an overlay shares its admission policies and its cluster role with other installations. */
export const PER_NAMESPACE = 'transformers/per-namespace';

/** Returns the text of the user's `kustomization.yaml`. Values are quoted, because YAML reads `1.10` and `no` as other types. */
export function overlayText(settings: Settings): string {
  const { namespace, backup, stores, layout, cpu, memory, storage, storageClass } = settings;
  const image = Object.entries(settings.image).flatMap(([field, value]) =>
    value === undefined ? [] : `${field}: "${value}"`,
  );
  const claim = [
    'accessModes: [ReadWriteOnce]',
    `resources: { requests: { storage: "${storage}" } }`,
    ...(storageClass === undefined ? [] : [`storageClassName: "${storageClass}"`]),
  ];
  const container = [
    'name: store',
    ...(layout === undefined ? [] : [`env: [{ name: FLOTILLA_LAYOUT, value: ${layout} }]`]),
  ];
  return `# The settings of this Flotilla installation. Edit this file, and apply its directory with kubectl apply -k.
# Do not edit deploy/, which an upgrade replaces. The secrets are applied separately, from secrets/.
# The backup destination is set in secrets/backup.env. At installation, it was ${backup}
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: "${namespace}"
resources:
  - deploy/overlays/production
components:
  - deploy/components/gateway-tls
  - deploy/components/gateway-prefix
  - deploy/components/gateway-http
  ${settings.hasPrometheusOperator ? '' : '# '}- deploy/components/prometheus-operator
  # - deploy/components/tiering
transformers:
  - deploy/${PER_NAMESPACE}
images:
  - name: flotilla
    ${image.join('\n    ')}
patches:
  - target: { kind: StatefulSet }
    patch: |
      apiVersion: apps/v1
      kind: StatefulSet
      metadata:
        name: flotilla
        annotations:
          flotilla/stores: "${stores}"
      spec:
        template:
          spec:
            containers:
              - ${container.join('\n                ')}
                resources:
                  requests: { cpu: "${cpu}", memory: "${memory}" }
                  limits: { memory: "${memory}" }
        volumeClaimTemplates:
          - metadata: { name: data }
            spec:
              ${claim.join('\n              ')}
`;
}
