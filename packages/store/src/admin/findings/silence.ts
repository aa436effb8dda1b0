import { formatRoundedDuration, type StoreId } from '@flotilla/base';
import { type GroupStatus, LINEAGE_CONFLICT, type StatusProblem } from '@flotilla/wire';
import { type FreeBytesOf, voterObstacles } from '@flotilla/wire/internal/voters';
import type { IncomingLink } from './by-store.ts';
import { type FindingContext, formatGroups, startCommand } from './context.ts';
import { adviceForLink } from './link-advice.ts';
import { processesOf } from './processes.ts';

/** Describes stores that do not answer, for the findings about a store and about a region. */

/** Pings are sent every second, so a link that is silent for this long has failed. */
export const SILENT_MS = 4_000;

/**
 * Whether a peer refuses the store because of its lineage. A condition then explains why the store does not answer,
 * and restarting it would not help.
 */
export function hasLineageConflict(seen: readonly IncomingLink[]): boolean {
  return seen.some(({ link }) => link.lastError === LINEAGE_CONFLICT);
}

/** Whether a peer still receives messages from the store. */
export function isHeard(seen: readonly IncomingLink[]): boolean {
  return seen.some(({ link }) => link.isUp && link.silentMs < SILENT_MS);
}

/** Diagnoses an unresponsive store from the state of its peers' connections to it. */
export function diagnoseSilence(seen: readonly IncomingLink[]): Record<'how' | 'next' | 'details', string> {
  const open = seen.filter(({ link }) => link.isUp);
  if (isHeard(seen)) {
    const next = 'check again; if this persists, check its log and the load on its machine';
    return { how: 'is running but too busy to answer', next, details: '' };
  }
  if (open.length > 0) {
    const next = 'resume its process if it is suspended; otherwise restart it';
    const silentMs = Math.min(...open.map(({ link }) => link.silentMs));
    const details = `its connections are open, but it has sent nothing for ${formatRoundedDuration(silentMs)}`;
    return { how: 'hangs', next, details };
  }
  const withError = seen.find(({ link }) => link.lastError !== '');
  return {
    how: 'does not answer',
    next: adviceForLink(withError?.link.lastError ?? '', 'restart it with the same settings'),
    details: withError === undefined ? '' : `${withError.from} says: ${withError.link.lastError}`,
  };
}

/** Names the groups that lack a voter, and those of them that another failure would stop. */
export function replicaFacts(used: readonly GroupStatus[], freeBytesOf: FreeBytesOf): string[] {
  const atRisk = used.filter((group) => {
    const present = group.replicas.length - voterObstacles(group.replicas, freeBytesOf).size;
    return group.leader !== '' && present - 1 < Math.floor(group.replicas.length / 2) + 1;
  });
  const facts = [`it holds replicas of ${formatGroups(used.map(({ gid }) => gid))}`];
  if (atRisk.length > 0)
    facts.push(`${formatGroups(atRisk.map(({ gid }) => gid))} cannot tolerate another failure`);
  return facts;
}

/** Returns the advice for a store that runs with an expired certificate, which a restart would not correct. */
export function renewalAdvice(
  seen: readonly IncomingLink[],
): Pick<StatusProblem, 'next' | 'command'> | undefined {
  // This is the text of OpenSSL, so the store has answered a handshake.
  if (!seen.some(({ link }) => !link.isUp && link.lastError.includes('certificate has expired')))
    return undefined;
  return {
    next: 'renew the certificate or CA that has expired, and replace its file on the store; no restart is needed',
    command: 'flotilla help cert',
  };
}

/** Completes the advice `next` with the command that restarts the store. */
export function restartAdvice(
  context: FindingContext,
  storeId: StoreId,
  next: string,
): Pick<StatusProblem, 'next' | 'command'> {
  if (context.isDev === true)
    return {
      next: `${next}. When one of its stores ends, flotilla dev prints the command that starts it`,
      command: '',
    };
  const { first, count } = processesOf(context.config.stores, storeId);
  const isManaged = context.launchOf?.(first).manager !== undefined;
  const supervised = isManaged
    ? '. It runs under --processes, so the other stores of its machine restart too'
    : `. It runs under --processes: restart the service of ${first}, or stop its other stores before this command`;
  return { next: count > 1 ? next + supervised : next, command: startCommand(context, storeId) };
}
