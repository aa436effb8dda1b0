import { MoveStep } from '@flotilla/wire';
import type { FaultAction } from './faults.ts';
import { describeMachineFault } from './machine-faults.ts';

/** Returns a human-readable description of an action. */
export function describeFault(action: FaultAction): string {
  switch (action.kind) {
    case 'crash':
      return `${action.store} crashes`;
    case 'power-cut':
      return `${action.store} loses power`;
    case 'fail-commit':
      return `the next log commit of ${action.store} fails`;
    case 'restart':
      return `${action.store} is started`;
    case 'pause':
      return `${action.store} is paused`;
    case 'resume':
      return `${action.store} resumes`;
    case 'cut':
      return `${action.name}: cut ${action.directions.join(' ')}`;
    case 'slow':
      return `${action.name}: ${action.left} and ${action.right} have ${action.ms} ms of added latency`;
    case 'heal':
      return `${action.name} is over`;
    case 'reset':
      return `connections of ${action.left} and ${action.right} break (notified: ${action.told.join(', ')})`;
    case 'lossy':
      return `frames: ${describeLosses(action)}`;
    case 'damage':
      return action.probability === 0 ? 'network corruption ends' : 'network corruption begins';
    case 'disk':
      return `the disk of ${action.store} takes ${action.delayMs} ms longer`;
    case 'stall':
      return `the disk of ${action.store} stalls`;
    case 'unstall':
      return `the disk of ${action.store} resumes`;
    case 'clock-step':
      return `the wall clock of ${action.store} steps by ${action.ms} ms`;
    case 'leader-crash':
      return `${action.name}: the leader of group ${action.gid} crashes`;
    case 'leader-pause':
      return `${action.name}: the leader of group ${action.gid} is paused`;
    case 'leader-cut':
      return `${action.name}: the leader of group ${action.gid} is cut off from the other stores`;
    case 'leader-drop':
      return `${action.name}: the leader of group ${action.gid} loses its connections to the other stores`;
    case 'leader-standstill':
      return `${action.name}: the machine of the leader of group ${action.gid} is paused with both its clocks stopped`;
    case 'leader-suspend':
      return `${action.name}: the machine of the leader of group ${action.gid} is suspended with its clock stopped`;
    case 'voter-restart':
      return `${action.name}: a follower in group ${action.gid} loses the leader, and the other one restarts ${action.afterMs} ms later`;
    case 'leader-back':
      return `${action.name} is over`;
    case 'deaf':
      return `${action.name}: no config reaches ${action.store}`;
    case 'hearing':
      return `${action.name} is over`;
    case 'move-frames':
      return `frames of moves: ${describeLosses(action)}`;
    case 'move-leader':
      return `${action.name}: ${action.harm} of the leader at the ${action.end} of a move`;
    case 'move-step': {
      const role = action.asLeader ? 'leader' : 'follower';
      return `${action.name}: ${action.harm} awaits the next ${role} that applies ${stepName(action.step)}`;
    }
    default:
      return describeMachineFault(action);
  }
}

interface Losses {
  readonly loss: number;
  readonly doubles: number;
  readonly late: number;
}

function describeLosses({ loss, doubles, late }: Losses): string {
  const percent = (part: number): string => `${Math.round(part * 100)} %`;
  return `${percent(loss)} lost, ${percent(doubles)} doubled, ${percent(late)} late`;
}

export function stepName(step: MoveStep): string {
  return Object.entries(MoveStep).find(([, value]) => value === step)?.[0] ?? `step ${step}`;
}
