import { KEEP_PROCESSES_ADVICE, startsWithBytes } from '@flotilla/base';
import { generationPrefix, REPLICAS_END } from '@flotilla/host';
import type { LostRange } from '@flotilla/ports';
import type { StatusProblem } from '@flotilla/wire';
import { holdsConfig, saveConfig } from '../config/holder.ts';
import type { Checker } from './checker.ts';
import type { IntegrityContext } from './context.ts';

/** Stops the replicas in which merges have found a loss, and stores the cluster config again if it is affected. */
export function handleLostRanges(context: IntegrityContext, checker: Checker): void {
  const { stateStore } = context.ports;
  for (const lost of lostRanges(context)) {
    for (const replica of context.host.replicas()) {
      const { group, generation, broken } = replica;
      if (broken === undefined && startsWithBytes(lost.from, generationPrefix(group, generation)))
        checker.report({ kind: 'corrupt', detail: lost.why, stopsAtOnce: true, replica, generation });
    }
    if (!holdsConfig(lost)) continue;
    saveConfig(stateStore, context.config());
    stateStore.commit((failure) => {
      if (failure !== undefined) context.commitFailed(failure);
    }, 'soon');
  }
}

/** Reports a loss that belongs to no replica. */
export function lostMetadata(context: IntegrityContext): StatusProblem[] {
  const lost = lostRanges(context).find(({ from }) => startsWithBytes(from, REPLICAS_END));
  if (lost === undefined) return [];
  return [
    {
      severity: 'warning',
      what: `the metadata of store ${context.storeId} is corrupt`,
      evidence: lost.why,
      next: `check its disk; if this persists, drain the store and start it with an empty data directory. ${KEEP_PROCESSES_ADVICE}`,
      command: '',
    },
  ];
}

function lostRanges({ ports }: IntegrityContext): readonly LostRange[] {
  return ports.stateStore.lostRanges?.() ?? [];
}
