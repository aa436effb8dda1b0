import type { Activity } from './context.ts';
import { enabledTls } from './enabled-tls.ts';
import { endedWatches } from './ended-watches.ts';
import { foreignEndpoint } from './foreign-endpoint.ts';
import { grownCluster } from './grown-cluster.ts';
import { hotSpot } from './hot-spot.ts';
import { idleWorker } from './idle-worker.ts';
import { kubernetesInstallation } from './kubernetes-installation.ts';
import { lastingFindings } from './lasting-findings.ts';
import { libraryCluster } from './library-cluster.ts';
import { libraryRecovery } from './library-recovery.ts';
import { libraryReplay } from './library-replay.ts';
import { libraryVersions } from './library-versions.ts';
import { migratedCluster } from './migrated-cluster.ts';
import { missingObject } from './missing-object.ts';
import { placedPrefix } from './placed-prefix.ts';
import { restingCluster } from './resting-cluster.ts';
import { rotatedAuthority } from './rotated-authority.ts';
import { rotatedToken } from './rotated-token.ts';
import { scalerAndSlowFollower } from './scaled-cluster.ts';
import { slowNetwork } from './slow-network.ts';
import { supervisedStores } from './supervised-stores.ts';
import { timelines } from './timelines.ts';

/** The activities that start a cluster of their own. */
export const separateActivities: Readonly<Record<string, Activity>> = {
  'migration of an older cluster': migratedCluster,
  'timelines of backups': timelines,
  'hot spot': hotSpot,
  'growth from one store': grownCluster,
  'endpoint of another cluster': foreignEndpoint,
  'slow network': slowNetwork,
  'lasting findings': lastingFindings,
  'several processes': supervisedStores,
  'enabling TLS': enabledTls,
  'Kubernetes installation': kubernetesInstallation,
  'CA rotation': rotatedAuthority,
  'token rotation': rotatedToken,
  'the Kubernetes scaler and a slow follower': scalerAndSlowFollower,
  'missing cold object': missingObject,
  'a placed prefix': placedPrefix,
  'a cluster at rest': restingCluster,
  'ended watches': endedWatches,
  'a worker thread at rest': idleWorker,
  'a cluster of the Raft library': libraryCluster,
  'upgrade and recovery of the Raft library': libraryRecovery,
  'versions of apply': libraryVersions,
  'changed code in the Raft library': libraryReplay,
};
