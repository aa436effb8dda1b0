/**
 * Recovery from a lost quorum gives a cluster a new ID, which names its origin:
 *
 *   original ID · "-r" · number of recoveries · "-" · digest of the survivors' reports
 */
const RECOVERED = /^(.+)-r(\d{1,6})-[0-9a-f]{8}$/;

function parse(clusterId: string): { readonly origin: string; readonly recoveries: number } {
  const [, origin = clusterId, recoveries = '0'] = RECOVERED.exec(clusterId) ?? [];
  return { origin, recoveries: Number(recoveries) };
}

/** How often the cluster with this ID has been recovered. */
export function recoveryCount(clusterId: string): number {
  return parse(clusterId).recoveries;
}

/**
 * Returns the ID of the cluster that a recovery creates. `digest` is a 32-bit value. It keeps recoveries from
 * different survivors apart.
 */
export function recoveredClusterId(clusterId: string, digest: number): string {
  const { origin, recoveries } = parse(clusterId);
  return `${origin}-r${recoveries + 1}-${digest.toString(16).padStart(8, '0')}`;
}

/** An ID that counts as recovered from every real cluster of the same origin. */
export function lastRecoveredId(clusterId: string): string {
  return `${parse(clusterId).origin}-r999999-00000000`;
}

/** Whether `clusterId` has the same origin as `formerId`, and more recoveries. */
export function isRecoveredFrom(clusterId: string, formerId: string): boolean {
  const [later, former] = [parse(clusterId), parse(formerId)];
  return later.origin === former.origin && later.recoveries > former.recoveries;
}
