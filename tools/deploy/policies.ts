import {
  type Container,
  jobsOf,
  type Labels,
  nameOf,
  ofKind,
  type PodTemplate,
  type Resource,
  type StatefulSet,
} from './resources.ts';

/**
 * Policy checks for production manifests. Kubernetes silently accepts most mistakes, such as a selector that
 * matches nothing, a probe of a closed port, or an unrestricted container.
 */

/** The usual TTL of cluster DNS records. */
const DNS_TTL_SECONDS = 30;

/** The smallest container that "Memory" in docs/reference/limits.md recommends. */
const STORE_MEBIBYTES = 512;

/** Returns one message per violation. */
export function checkManifests(resources: readonly Resource[]): string[] {
  const owners = [
    ...ofKind(resources, 'StatefulSet'),
    ...ofKind(resources, 'Deployment'),
    ...jobsOf(resources),
  ];
  const pods = owners.map(({ spec }) => spec.template);
  const prefixed = (resource: Resource, problems: Iterable<string>): string[] =>
    [...problems].map((problem) => `${nameOf(resource)}: ${problem}`);
  return [
    ...owners.flatMap((owner) => prefixed(owner, podProblems(owner.spec.template))),
    ...ofKind(resources, 'StatefulSet').flatMap((set) => prefixed(set, storeProblems(set, resources))),
    ...resources.flatMap((resource) => prefixed(resource, selectorProblems(resource, pods))),
  ];
}

function has(actual: unknown, wanted: Readonly<Record<string, unknown>>): boolean {
  const fields = (actual ?? {}) as Readonly<Record<string, unknown>>;
  return Object.entries(wanted).every(
    ([key, value]) => JSON.stringify(fields[key]) === JSON.stringify(value),
  );
}

function matchesSelector({ metadata }: PodTemplate, selector: Labels | undefined): boolean {
  return selector !== undefined && Object.keys(selector).length > 0 && has(metadata.labels, selector);
}

function* podProblems({ spec }: PodTemplate): Generator<string> {
  if (!has(spec.securityContext, { runAsNonRoot: true, seccompProfile: { type: 'RuntimeDefault' } })) {
    yield 'its pods may run as root, or make any system call';
  }
  if (spec.restartPolicy === 'OnFailure') yield 'its log is deleted when it fails';
  if (spec.automountServiceAccountToken !== false) yield 'its pods get a token for the API of Kubernetes';
  if (spec.enableServiceLinks !== false) yield 'services put variables of their own among the settings';
  for (const shared of ['hostNetwork', 'hostPID', 'hostIPC']) {
    if (shared in spec) yield `its pods share with their node: ${shared}`;
  }
  for (const volume of spec.volumes ?? []) {
    if ('hostPath' in volume) yield `the volume ${volume.name} is a path of the node`;
  }
  for (const container of [...(spec.initContainers ?? []), ...spec.containers]) {
    yield* containerProblems(container);
  }
}

const confined = {
  allowPrivilegeEscalation: false,
  readOnlyRootFilesystem: true,
  capabilities: { drop: ['ALL'] },
};

function* containerProblems({ name, image, resources, securityContext }: Container): Generator<string> {
  if (!/:[\w.-]+$/.test(image) || image.endsWith(':latest')) {
    yield `${name}: the image ${image} may be another one tomorrow`;
  }
  const { requests, limits } = resources ?? {};
  if (requests?.cpu === undefined || requests.memory === undefined || requests.memory !== limits?.memory) {
    yield `${name}: wants a request for processor and memory, and the same memory as its limit`;
  }
  // CPU throttling during a turn makes a store lose its leases and then its leaderships.
  if (limits?.cpu !== undefined) yield `${name}: its processor time is limited`;
  if (!has(securityContext, confined)) yield `${name}: may gain privileges, or write to its own image`;
}

function* storeProblems({ spec }: StatefulSet, resources: readonly Resource[]): Generator<string> {
  const { template, selector, serviceName, volumeClaimTemplates } = spec;
  if (!matchesSelector(template, selector.matchLabels)) yield 'its selector does not fit its own pods';
  for (const { labelSelector, whenUnsatisfiable } of template.spec.topologySpreadConstraints ?? []) {
    if (!matchesSelector(template, labelSelector.matchLabels))
      yield 'it spreads the pods of another workload';
    if (whenUnsatisfiable !== 'ScheduleAnyway') yield 'a pod that its volume pins to a node may stay Pending';
  }
  const peers = ofKind(resources, 'Service').find(({ metadata }) => metadata.name === serviceName);
  if (!has(peers?.spec, { clusterIP: 'None', publishNotReadyAddresses: true })) {
    yield `the service ${serviceName} gives no names to pods that are not ready yet`;
  }
  const budget = ofKind(resources, 'PodDisruptionBudget').find((each) =>
    matchesSelector(template, each.spec.selector.matchLabels),
  );
  if (!has(budget?.spec, { maxUnavailable: 1, unhealthyPodEvictionPolicy: 'IfHealthyBudget' })) {
    yield 'nodes may be emptied of two of its pods at once';
  }
  const volumes = [
    ...volumeClaimTemplates.map(({ metadata }) => metadata.name),
    ...(template.spec.volumes ?? []).map(({ name }) => name),
  ];
  for (const container of template.spec.containers) {
    yield* probeProblems(container);
    if (mebibytesOf(container.resources?.limits?.memory) < STORE_MEBIBYTES) {
      yield `${container.name}: may be killed for memory that a store is allowed to use`;
    }
    const mounts = (container.volumeMounts ?? []).map((mount) => mount.name);
    for (const mount of mounts) if (!volumes.includes(mount)) yield `there is no volume ${mount}`;
  }
}

/** Returns 0 for units other than Mi and Gi. */
function mebibytesOf(quantity = ''): number {
  const [, count = 0, unit] = /^(\d+)(Mi|Gi)$/.exec(quantity) ?? [];
  return Number(count) * (unit === 'Gi' ? 1_024 : 1);
}

function* probeProblems(container: Container): Generator<string> {
  const { name, startupProbe, readinessProbe, livenessProbe } = container;
  for (const [kind, probe] of Object.entries({ startupProbe, readinessProbe, livenessProbe })) {
    if (probe === undefined) yield `${name}: has no ${kind}`;
    else if (portOf(container, probe.httpGet.port) === undefined) {
      yield `${name}: its ${kind} asks a port that it does not open`;
    }
  }
  if ((readinessProbe?.initialDelaySeconds ?? 0) <= DNS_TTL_SECONDS) {
    yield `${name}: lets the next pod be stopped while its own name may lead to its old address`;
  }
  // A store without a quorum is not ready, but restarting it would not restore the quorum.
  if (livenessProbe?.httpGet.path !== '/livez') yield `${name}: is started again because others are down`;
}

/** Resolves a container port by name or number. */
function portOf({ ports = [] }: Container, wanted: string | number): number | undefined {
  return ports.find((port) => port.name === wanted || port.containerPort === wanted)?.containerPort;
}

/** Checks that services and network policies select the intended pods. */
function* selectorProblems(resource: Resource, pods: readonly PodTemplate[]): Generator<string> {
  const chosenBy = (selector: Labels): readonly PodTemplate[] =>
    pods.filter((pod) => matchesSelector(pod, selector));
  const [service] = ofKind([resource], 'Service');
  const [policy] = ofKind([resource], 'NetworkPolicy');
  if (service !== undefined) {
    const chosen = chosenBy(service.spec.selector);
    if (chosen.length === 0) yield 'it leads to no pod';
    for (const { targetPort } of service.spec.ports) {
      const isOpen = (pod: PodTemplate): boolean =>
        pod.spec.containers.some((container) => portOf(container, targetPort) !== undefined);
      if (!chosen.every(isOpen)) yield `its pods open no port ${targetPort}`;
    }
  }
  if (policy !== undefined) {
    const chosen = chosenBy(policy.spec.podSelector.matchLabels);
    if (chosen.length === 0) yield 'it protects no pod';
    // Stores connect only to each other.
    const stores = chosenBy({ 'app.kubernetes.io/component': 'store' });
    const callers = pods.filter((pod) => chosen.includes(pod) || !stores.includes(pod));
    const allowedSelectors = policy.spec.ingress.flatMap(({ from }) =>
      from.map((each) => each.podSelector?.matchLabels),
    );
    const blocked = callers.filter(
      (pod) => !allowedSelectors.some((allowedSelector) => matchesSelector(pod, allowedSelector)),
    );
    for (const { metadata } of blocked) yield `it keeps out pods with ${JSON.stringify(metadata.labels)}`;
  }
}
