// Compares the restore of a prefix with a full restore. Each round restores a generated backup into a new cluster of three
// stores, deletes 1% of the keys, and restores them. Times include the start of the command.
//
//   npm run bench -- restore-prefix [--records 5000000] [--value-bytes 128] [--rounds 3]
import assert from 'node:assert/strict';
import { DirectoryStore } from '../../packages/cli/src/recovery/destination/directory-store.ts';
import { connect } from '../../packages/client/src/index.ts';
import { removeDirectories, temporaryDirectory } from '../../test/support/process/resources.ts';
import { endAll } from '../../test/support/process/running.ts';
import { generateBackup, PREFIXES, prefixOf } from './backup/generated-backup.ts';
import { measure, withCluster } from './backup/round.ts';
import { positiveOption, printLine, readOptions } from './lib/program.ts';
import { printRatios } from './lib/ratios.ts';

const options = readOptions('Measures the restore of 1% of the keys, relative to a full restore.', {
  records: { fallback: '5000000', help: 'records in the backup' },
  'value-bytes': { fallback: '128', help: 'size of each value' },
  rounds: { fallback: '3', help: 'runs' },
});
const records = positiveOption(options, 'records');
const valueBytes = positiveOption(options, 'value-bytes');
const roundCount = positiveOption(options, 'rounds');
/** The last prefix is the slowest to find. */
const prefix = prefixOf(PREFIXES - 1);

try {
  const backups = temporaryDirectory();
  await generateBackup(new DirectoryStore(backups), records, valueBytes);
  const values: number[] = [];
  while (values.length < roundCount) {
    await withCluster(async (cluster) => {
      const { run: full } = await measure(cluster, `restore ${backups}`);
      await using db = await connect({ endpoints: cluster.endpoints, timeoutMs: 60_000 });
      const { deleted } = await db.deleteRange({ prefix });
      const { run: part } = await measure(cluster, `restore ${backups} --prefix ${prefix}`);
      assert.equal(await db.count({ prefix }), deleted);
      values.push(part.seconds / full.seconds);
      printLine(
        JSON.stringify({ bench: 'restore-prefix', records, valueBytes, deleted, full, prefix: part }),
      );
    });
  }
  printRatios([{ name: 'time of prefix / full restore', target: { most: 0.2 }, values }]);
} finally {
  await endAll();
  removeDirectories();
}
