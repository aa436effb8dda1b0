import { changeOf } from '../named/mutant.ts';
import { type Row, type Sabotage, type Script, sabotagesOf } from './sabotage.ts';

const admin = changeOf('store/upgrade/upgrade-admin.ts');
const setFormat = changeOf('controller/commands/set-format.ts');

const cluster: Script = { test: 'test/store/admin/upgrade.integration.test.ts' };
const migration: Script = { test: 'test/store/admin/migration.integration.test.ts' };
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
    'migration-cancels-every-move-again',
    'a migration cancels a move only once, because one that is past its cut-over must finish',
    ['cancelled only once', 'survives a kill'],
    migration,
    changeOf('store/upgrade/migration.ts')(' && !cancelled.has(moveKey(move))', ''),
  ],
  [
    'migration-without-expiry',
    'the mark of an abandoned backup expires during a migration',
    ['abandoned backup'],
    migration,
    changeOf('store/node/components.ts')(
      'registerForMigration(new ExpiryDriver',
      'register(new ExpiryDriver',
    ),
  ],
  [
    'group-serves-before-its-migration',
    'a group admits no request before it has reached the served format',
    ['until it has followed the config'],
    migration,
    changeOf('store/rpc/client-router.ts')('replica.machine.format < SERVED_FORMAT', 'false'),
  ],
];

/** No store or client meets a format that it cannot read. */
export const upgrades: readonly Sabotage[] = sabotagesOf(rows);
