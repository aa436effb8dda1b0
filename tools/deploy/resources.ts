/** The subset of Kubernetes resource types used by the policy checks. */

export interface Resource {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: Metadata;
}

interface Metadata {
  readonly name?: string;
  readonly namespace?: string;
  readonly labels?: Labels;
  readonly annotations?: Labels;
}

export type Labels = Readonly<Record<string, string>>;

interface Selector {
  readonly matchLabels: Labels;
}

export interface StatefulSet extends Resource {
  readonly kind: 'StatefulSet';
  readonly spec: {
    readonly replicas: number;
    readonly serviceName: string;
    readonly selector: Selector;
    readonly template: PodTemplate;
    readonly volumeClaimTemplates: readonly { readonly metadata: Metadata }[];
  };
}

export interface Deployment extends Resource {
  readonly kind: 'Deployment';
  readonly spec: { readonly selector: Selector; readonly template: PodTemplate };
}

export interface Job extends Resource {
  readonly kind: 'Job';
  readonly spec: { readonly template: PodTemplate };
}

interface CronJob extends Resource {
  readonly kind: 'CronJob';
  readonly spec: { readonly jobTemplate: Pick<Job, 'spec'> };
}

interface Service extends Resource {
  readonly kind: 'Service';
  readonly spec: {
    readonly clusterIP?: string;
    readonly publishNotReadyAddresses?: boolean;
    readonly selector: Labels;
    readonly ports: readonly {
      readonly name: string;
      readonly port: number;
      readonly targetPort: string | number;
    }[];
  };
}

interface NetworkPolicy extends Resource {
  readonly kind: 'NetworkPolicy';
  readonly spec: {
    readonly podSelector: Selector;
    readonly ingress: readonly { readonly from: readonly { readonly podSelector?: Selector }[] }[];
  };
}

interface PodDisruptionBudget extends Resource {
  readonly kind: 'PodDisruptionBudget';
  readonly spec: {
    readonly selector: Selector;
    readonly maxUnavailable?: number;
    readonly unhealthyPodEvictionPolicy?: string;
  };
}

export interface PodTemplate {
  readonly metadata: Metadata;
  readonly spec: PodSpec;
}

export interface PodSpec {
  readonly restartPolicy?: string;
  readonly terminationGracePeriodSeconds?: number;
  readonly automountServiceAccountToken?: boolean;
  readonly enableServiceLinks?: boolean;
  readonly securityContext?: Readonly<Record<string, unknown>>;
  readonly topologySpreadConstraints?: readonly {
    readonly labelSelector: Selector;
    readonly whenUnsatisfiable: string;
  }[];
  readonly initContainers?: readonly Container[];
  readonly containers: readonly Container[];
  readonly volumes?: readonly Volume[];
}

interface Volume {
  readonly name: string;
  readonly secret?: {
    readonly secretName: string;
    readonly items?: readonly { readonly key: string; readonly path: string }[];
  };
}

export interface Container {
  readonly name: string;
  readonly image: string;
  readonly command?: readonly string[];
  readonly args?: readonly string[];
  readonly env?: readonly EnvironmentVariable[];
  readonly ports?: readonly { readonly name: string; readonly containerPort: number }[];
  readonly startupProbe?: Probe;
  readonly readinessProbe?: Probe;
  readonly livenessProbe?: Probe;
  readonly resources?: {
    readonly requests?: Readonly<Record<string, string>>;
    readonly limits?: Readonly<Record<string, string>>;
  };
  readonly securityContext?: Readonly<Record<string, unknown>>;
  readonly volumeMounts?: readonly {
    readonly name: string;
    readonly mountPath: string;
    readonly subPathExpr?: string;
  }[];
}

interface EnvironmentVariable {
  readonly name: string;
  readonly value?: string;
  readonly valueFrom?: { readonly fieldRef: { readonly fieldPath: string } };
}

interface Probe {
  readonly httpGet: { readonly path: string; readonly port: string | number };
  readonly initialDelaySeconds?: number;
}

type Known = StatefulSet | Deployment | Job | CronJob | Service | NetworkPolicy | PodDisruptionBudget;

/** All resources of one kind. */
export function ofKind<K extends Known['kind']>(
  resources: readonly Resource[],
  kind: K,
): Extract<Known, { readonly kind: K }>[] {
  return resources.filter((each): each is Extract<Known, { readonly kind: K }> => each.kind === kind);
}

/** The jobs, and those that the cron jobs create. */
export function jobsOf(resources: readonly Resource[]): Job[] {
  const scheduled = ofKind(resources, 'CronJob').map(
    (owner): Job => ({ ...owner, kind: 'Job', spec: owner.spec.jobTemplate.spec }),
  );
  return [...ofKind(resources, 'Job'), ...scheduled];
}

/** `StatefulSet flotilla`, for messages. */
export function nameOf({ kind, metadata }: Resource): string {
  return `${kind} ${metadata.name}`;
}
