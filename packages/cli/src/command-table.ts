import type { Section } from './command-spec.ts';
import { adviseCommand } from './commands/advise.ts';
import { authCommands } from './commands/auth.ts';
import { backupCommand } from './commands/backup.ts';
import { benchCommand } from './commands/bench.ts';
import { certCommand } from './commands/cert.ts';
import { checkCommand } from './commands/check.ts';
import { clusterCommands } from './commands/cluster.ts';
import { compactCommand } from './commands/compact.ts';
import { completionCommand } from './commands/completion.ts';
import { dataCommands } from './commands/data.ts';
import { debugCommand } from './commands/debug.ts';
import { devCommand } from './commands/dev.ts';
import { evidenceCommand } from './commands/evidence.ts';
import { gatewayCommand } from './commands/gateway.ts';
import { healthCommands } from './commands/health.ts';
import { inspectCommand } from './commands/inspect.ts';
import { kubernetesCommand } from './commands/kubernetes.ts';
import { transferCommands } from './commands/load-dump.ts';
import { lockCommands } from './commands/locks.ts';
import { memberCommands } from './commands/members.ts';
import { moveCommands } from './commands/moves.ts';
import { recoverCommand } from './commands/recover.ts';
import { restoreCommand } from './commands/restore.ts';
import { scaleCommand } from './commands/scale.ts';
import { shardsCommand } from './commands/shards.ts';
import { shellCommand } from './commands/shell.ts';
import { simCommand } from './commands/sim.ts';
import { standbyCommand } from './commands/standby.ts';
import { storeCommand } from './commands/store.ts';
import { tierCommand } from './commands/tier.ts';
import { txnCommand } from './commands/txn.ts';
import { unpinCommand } from './commands/unpin.ts';
import { upgradeCommand } from './commands/upgrade.ts';
import { verifyCommand } from './commands/verify.ts';
import { watchCommand } from './commands/watch.ts';

/** All commands, by task. The help, the reference and completion are generated from this table. */
export const commandTable: readonly Section[] = [
  { heading: 'Run servers', commands: [devCommand, storeCommand, gatewayCommand, kubernetesCommand] },
  { heading: 'Read and write keys', commands: [...dataCommands, txnCommand] },
  { heading: 'Watch and coordinate', commands: [watchCommand, ...lockCommands] },
  {
    heading: 'Import, export and back up',
    commands: [...transferCommands, backupCommand, restoreCommand, standbyCommand],
  },
  {
    heading: 'Monitor a cluster',
    commands: [...healthCommands, adviseCommand, verifyCommand, evidenceCommand, debugCommand],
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
