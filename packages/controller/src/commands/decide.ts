import { changeAuth } from '../auth/change-auth.ts';
import { drain, undrain } from '../membership/drain.ts';
import { forget } from '../membership/forget.ts';
import { cancelReplace, endChange, replace } from '../membership/members.ts';
import { repair } from '../membership/repair.ts';
import { replaceLearner, setLearners } from '../membership/set-learners.ts';
import { setReplicas } from '../membership/set-replicas.ts';
import { registerStore } from '../membership/stores.ts';
import { setPlacement } from '../placement/set-placement.ts';
import { bootstrap } from './bootstrap.ts';
import type { ControllerCommand } from './command.ts';
import { compact } from './compact.ts';
import { type ControllerView, type Decision, refused } from './decision.ts';
import { controlDoubling, doubleShards, groupSplit, refuseWhileDoubling } from './doubling.ts';
import { join } from './join.ts';
import { leave } from './leave.ts';
import { move } from './move.ts';
import { controlMove } from './move-control.ts';
import { setPolicy } from './policy.ts';
import { rebalance } from './rebalance.ts';
import { recordBackup } from './record-backup.ts';
import { setFormat } from './set-format.ts';
import { settle } from './settle.ts';

export function decide(view: ControllerView, command: ControllerCommand): Decision {
  if (command.kind === 'found') return bootstrap(view, command);
  if (view.config.number === 0) {
    return refused('not-founded', 'the cluster is not bootstrapped yet: try again in a moment', 'backoff');
  }
  switch (command.kind) {
    case 'registerStore':
      return registerStore(view, command);
    case 'setFormat':
      return setFormat(view.config, command);
    case 'join':
      return refuseWhileDoubling(view.config, join(view.config, command.groups));
    case 'leave':
      return refuseWhileDoubling(view.config, leave(view.config, command.gids));
    case 'move':
      return refuseWhileDoubling(view.config, move(view.config, command.shard, command.gid));
    case 'rebalance':
      return refuseWhileDoubling(view.config, rebalance(view.config, command.loads));
    case 'cancel':
    case 'pause':
    case 'resume': {
      const doubling = view.config.extensions?.doubling;
      return doubling?.id === command.moveId
        ? controlDoubling(doubling, command)
        : controlMove(view.config, command);
    }
    case 'doubleShards':
      return doubleShards(view.config, command.from);
    case 'groupSplit':
      return groupSplit(view.config, command);
    case 'policy':
      return setPolicy(view.config, command);
    case 'done':
    case 'cancelled':
    case 'tooLate':
      return settle(view.config, command.kind, command.moves);
    case 'replace':
      return replaceLearner(view.config, command) ?? replace(view.config, command);
    case 'setReplicas':
      return setReplicas(view.config, command);
    case 'setLearners':
      return setLearners(view.config, command);
    case 'setPlacement':
      return setPlacement(view.config, command);
    case 'repair':
      return repair(view.config, command);
    case 'recordBackup':
      return recordBackup(view.config, command);
    case 'changeAuth':
      return changeAuth(view.config, command.change);
    case 'compact':
      return compact(view.config, command);
    case 'cancelReplace':
      return cancelReplace(view.config, command.gid);
    case 'drain':
      return drain(view.config, command.store);
    case 'undrain':
      return undrain(view.config, command.store);
    case 'forget':
      return forget(view.config, command.store);
    case 'membersChanged':
    case 'membersUnchanged':
    case 'membersFailed':
      return endChange(view.config, command);
  }
}
