import { formatBytes, plural } from '@flotilla/base';
import type { ScalePlan, ScaleStep } from '@flotilla/client';

/** Returns the arguments of the command that has the effect of the step. */
export function stepText(step: ScaleStep): string {
  switch (step.kind) {
    case 'join':
      return ['join', ...Object.entries(step.groups).map(([gid, stores]) => `${gid}=${stores.join()}`)].join(
        ' ',
      );
    case 'leave':
      return `leave ${step.gids.join(' ')}`;
    case 'replace':
      return `replace ${step.gid} --from ${step.from} --to ${step.to}`;
    case 'cancelReplace':
      return `replace ${step.gid} --cancel`;
    case 'setLearners':
      return `replicas ${step.gid} --learners ${step.stores.join()}`;
    case 'drain':
      return `drain ${step.store}`;
    case 'undrain':
      return `drain ${step.store} --undo`;
    case 'transferLeader':
      return `transfer-leader ${step.gid} ${step.store}`;
  }
}

export function planLines({ steps, groups, stores, copies, bytes, obstacle, notes }: ScalePlan): string[] {
  const state = `${plural(groups, 'group')} on ${plural(stores.length, 'store')}`;
  const cost = bytes > 0 ? `, after copying about ${formatBytes(bytes)}` : '';
  return [
    ...(obstacle === undefined ? [] : [`plan: wait, because ${obstacle}`]),
    ...steps.map((step) => `plan: ${stepText(step)}`),
    ...(copies > 0 ? ['plan: wait for the copies, then balance the leaders'] : []),
    steps.length + copies === 0 ? `nothing to change: ${state}` : `result: ${state}${cost}`,
    ...notes.map((note) => `note: ${note}`),
  ];
}
