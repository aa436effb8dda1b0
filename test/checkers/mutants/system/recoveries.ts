import { changeOf } from '../named/mutant.ts';
import { type Row, type Sabotage, type Script, sabotagesOf } from './sabotage.ts';

const connection = changeOf('transport/platform/accepts-connection.ts');
const discovery = changeOf('transport/peers/discovery/discovery.ts');
const discard = changeOf('cli/cluster/members/can-discard.ts');
const running = changeOf('cli/framework/running-stores.ts');
const select = changeOf('client/admin/backup/timelines/select.ts');
const source = changeOf('cli/recovery/source/choose-source.ts');
const survivor = changeOf('library/recovery/survivor.ts');

const choice: Script = { test: 'test/store/backup/choose-source.test.ts' };

const rows: readonly Row[] = [
  [
    'restore-ignores-points',
    'a restore reads the last restore point by default',
    ['does not hide later points'],
    choice,
    select('const chosen = instantAt(chains, time);', 'const chosen = lastOf(chains).instants[0];'),
  ],
  [
    'prefix-restore-guesses-its-time',
    'a prefix restore needs a time if there are restore points',
    ['needs a time'],
    choice,
    source('historyAdvice !== undefined &&', 'historyAdvice === null &&'),
  ],
  [
    'verify-skips-points',
    'a verification covers the last backup and the last restore point',
    ['verification covers'],
    choice,
    source('[chosen, counterpart]', '[chosen]'),
  ],
  [
    'recovery-takes-error-for-silence',
    'a store whose handshake fails counts as running',
    ['counts as running'],
    { test: 'packages/cli/src/framework/running-stores.io.test.ts' },
    running('return !(error instanceof ClusterMismatchError);', 'return false;'),
  ],
  [
    'library-recovers-beside-members',
    'a library node is not recovered while another one answers',
    ['while another node runs'],
    { test: 'test/library/recovery.integration.io.test.ts' },
    survivor('await refuseRunningMembers(recovery)', 'void refuseRunningMembers'),
  ],
  [
    'failed-lookup-counts-as-silence',
    'only an error that shows absence counts as silence',
    ['a lookup that fails'],
    { test: 'packages/transport/src/platform/accepts-connection.io.test.ts' },
    connection("if (codeOf(error) !== 'ENOTFOUND') throw error;", ''),
  ],
  [
    'discard-trusts-the-status',
    'the data of a store that seems down is kept while its address answers',
    ['needs proof'],
    { test: 'packages/cli/src/cluster/members/can-discard.io.test.ts' },
    discard('findRunning(stores,', 'findRunning(stores.slice(0, 0),'),
  ],
  [
    'store-joins-other-founders',
    'an empty store joins no cluster with other founders',
    ['was tried alone'],
    { test: 'test/store/membership/other-founders.test.ts' },
    changeOf('store/bootstrap/join-check.ts')('options.isDev ? undefined : options.bootstrap', 'undefined'),
  ],
  [
    'store-opens-other-founders',
    'a store opens no cluster with other founders',
    ['with other founders'],
    { test: 'packages/server/src/start-store.integration.io.test.ts' },
    changeOf('server/start-store.ts')('if (!hooks.isDev) checkBootstrap', 'if (hooks.isDev) checkBootstrap'),
  ],
  [
    'library-founds-by-default',
    'a library node with other peers founds a cluster only on request',
    ['by default'],
    { test: 'test/library/one-cluster.test.ts' },
    changeOf('library/assemble.ts')('.some((peer) => peer !== id)', '.length < 0'),
  ],
  [
    'bootstrap-takes-error-for-silence',
    'a store founds no cluster while the handshake with a seed fails',
    ['fails its handshake'],
    { test: 'packages/transport/src/peers/peer-mesh.io.test.ts' },
    discovery("? 'unidentified' : answer", "? 'none' : answer"),
  ],
];

export const recoveries: readonly Sabotage[] = sabotagesOf(rows);
