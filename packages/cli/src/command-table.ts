import { compactCommand } from './cluster/compact.ts';
import { clusterCommands } from './cluster/groups.ts';
import { memberCommands } from './cluster/members/commands.ts';
import { moveCommands } from './cluster/moves/commands.ts';
import { unpinCommand } from './cluster/moves/unpin.ts';
import { scaleCommand } from './cluster/scale/command.ts';
import { shardsCommand } from './cluster/shards/command.ts';
import { tierCommand } from './cluster/tier/command.ts';
import { upgradeCommand } from './cluster/upgrade/command.ts';
import { collectionCommand } from './data/collection/command.ts';
import { dataCommands } from './data/commands.ts';
import { lockCommands } from './data/lock/commands.ts';
import { queueCommand } from './data/queue/command.ts';
import { txnCommand } from './data/txn.ts';
import { watchCommand } from './data/watch.ts';
import { kubernetesCommand } from './deploy/kubernetes/command.ts';
import type { Section } from './framework/command-spec.ts';
import { benchCommand } from './measure/bench/command.ts';
import { checkCommand } from './measure/check.ts';
import { simCommand } from './measure/sim.ts';
import { adviseCommand } from './monitor/advise/command.ts';
import { debugCommand } from './monitor/debug/command.ts';
import { evidenceCommand } from './monitor/evidence.ts';
import { healthCommands } from './monitor/status-commands.ts';
import { duCommand } from './monitor/usage/du.ts';
import { verifyCommand } from './monitor/verify.ts';
import { backupCommand } from './recovery/backup/command.ts';
import { dumpCommand } from './recovery/dump/dump.ts';
import { loadCommand } from './recovery/dump/load.ts';
import { inspectCommand } from './recovery/offline/inspect.ts';
import { recoverCommand } from './recovery/offline/recover.ts';
import { restoreCommand } from './recovery/restore/command.ts';
import { standbyCommand } from './recovery/standby/command.ts';
import { authCommands } from './security/auth/commands.ts';
import { certCommand } from './security/cert/command.ts';
import { devCommand } from './serve/dev/command.ts';
import { gatewayCommand } from './serve/gateway/command.ts';
import { storeCommand } from './serve/store.ts';
import { shellCommand } from './shell/command.ts';
import { completionCommand } from './shell/completion/command.ts';

/** All commands, by task. The help, the reference and completion are generated from this table. */
export const commandTable: readonly Section[] = [
  { heading: 'Run servers', commands: [devCommand, storeCommand, gatewayCommand, kubernetesCommand] },
  { heading: 'Read and write keys', commands: [...dataCommands, txnCommand, collectionCommand] },
  { heading: 'Watch and coordinate', commands: [watchCommand, ...lockCommands, queueCommand] },
  {
    heading: 'Import, export and back up',
    commands: [loadCommand, dumpCommand, backupCommand, restoreCommand, standbyCommand],
  },
  {
    heading: 'Monitor a cluster',
    commands: [...healthCommands, duCommand, adviseCommand, verifyCommand, evidenceCommand, debugCommand],
  },
  {
    heading: 'Manage groups and shards',
    commands: [scaleCommand, ...clusterCommands, shardsCommand, ...moveCommands, unpinCommand],
  },
  {
    heading: 'Manage replicas and stores',
    commands: [...memberCommands, compactCommand, tierCommand, upgradeCommand],
  },
  { heading: 'Control access', commands: [certCommand, ...authCommands] },
  { heading: 'Examine and recover stopped stores', commands: [inspectCommand, recoverCommand] },
  { heading: 'Measure and test', commands: [benchCommand, simCommand, checkCommand] },
  { heading: 'Use the command line', commands: [shellCommand, completionCommand] },
];
