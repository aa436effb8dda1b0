import { changeOf } from '../named/mutant.ts';
import { type Row, type Sabotage, type Script, sabotagesOf } from './sabotage.ts';

const admin = changeOf('store/upgrade/upgrade-admin.ts');
const setFormat = changeOf('controller/commands/set-format.ts');

const cluster: Script = { test: 'test/store/admin/upgrade.test.ts' };
const controller: Script = { test: 'packages/controller/src/commands/set-format.test.ts' };

const rows: readonly Row[] = [
  [
    'upgrade-without-finalization',
    'a new binary writes the old format until the upgrade is finalized',
    ['starts at the older format', 'write no newer format'],
    cluster,
    changeOf('store/upgrade/upgrade-driver.ts')(
      'const format = clusterFormat(this.#options.config());',
      'const format = this.#options.format.max;',
    ),
  ],
  [
    'upgrade-before-storage-formats-are-durable',
    'the cluster format changes only after every store has raised its storage format',
    ['every storage format is durable'],
    cluster,
    admin(' && report.storageFormat >= format', ''),
  ],
  [
    'upgrade-ignores-a-new-store',
    'the cluster format changes only if every registered data directory is confirmed',
    ['registers first'],
    controller,
    setFormat('missing.length > 0', 'false'),
  ],
  [
    'upgrade-during-a-move',
    'the cluster format does not change while a move is open',
    ['an open move'],
    controller,
    setFormat('blocker !== undefined', 'false'),
  ],
  [
    'upgrade-target-not-switched',
    'a group receives no shard before it has switched to the cluster format',
    ['until it has switched'],
    cluster,
    changeOf('store/moves/target/move-driver.ts')(' && led.machine.format >= clusterFormat(config)', ''),
  ],
  [
    'upgrade-confuses-old-clients',
    'each connection receives configs in the layout of its protocol',
    ['protocol 1 client'],
    cluster,
    changeOf('store/rpc/client-connection.ts')(
      'configForProtocol(change.delta, this.protocol)',
      'change.delta',
    ),
  ],
];

/** No store or client meets a format that it cannot read. */
export const upgrades: readonly Sabotage[] = sabotagesOf(rows);
