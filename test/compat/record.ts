// Records the data of a release under test/compat/releases.
import { mkdirSync } from 'node:fs';
import type { Checkout } from '../support/process/checkout.ts';
import { removeDirectories } from '../support/process/resources.ts';
import { endAll } from '../support/process/running.ts';
import { ADAPTERS_SINCE } from './fixture/adapters.ts';
import { ARCHIVED_SINCE } from './fixture/archived.ts';
import { COLLECTIONS_SINCE } from './fixture/collections.ts';
import { DEFAULT_BACKUP_SINCE } from './fixture/default-backup.ts';
import { generateFixture } from './fixture/generate.ts';
import { generateAdapters } from './fixture/generate-adapters.ts';
import { generateArchived } from './fixture/generate-archived.ts';
import { generateCollections } from './fixture/generate-collections.ts';
import { generateDefaultBackup } from './fixture/generate-default-backup.ts';
import { generateLibrary } from './fixture/generate-library.ts';
import { generateLibraryVersions } from './fixture/generate-library-versions.ts';
import { generatePlaced } from './fixture/generate-placed.ts';
import { generateProcesses } from './fixture/generate-processes.ts';
import { generateQueue, generateSchedule } from './fixture/generate-queue.ts';
import { generateStandby } from './fixture/generate-standby.ts';
import { generateSuccession } from './fixture/generate-succession.ts';
import { generateTiered } from './fixture/generate-tiered.ts';
import { generateUnfinished } from './fixture/generate-unfinished.ts';
import { generateVoters } from './fixture/generate-voters.ts';
import { LIBRARY_SINCE } from './fixture/library.ts';
import { LIBRARY_VERSIONS_SINCE } from './fixture/library-versions.ts';
import { PLACED_SINCE } from './fixture/placed.ts';
import { PROCESSES_SINCE } from './fixture/processes.ts';
import { QUEUE_SINCE, SCHEDULE_SINCE } from './fixture/queue.ts';
import { STANDBY_SINCE } from './fixture/standby.ts';
import { SUCCESSION_SINCE } from './fixture/succession.ts';
import { TIERED_SINCE } from './fixture/tiered.ts';
import { UNFINISHED_SINCE } from './fixture/unfinished.ts';
import { SCENES } from './fixture/voters.ts';
import { compareVersions, installRelease, recordingOf } from './releases.ts';

type Recorder = readonly [part: string, since: string, record: (release: Checkout) => void | Promise<void>];

const [release, ...only] = process.argv.slice(2);

const recorders: readonly Recorder[] = [
  ['data', '0.1.0', generateFixture],
  ['unfinished', UNFINISHED_SINCE, generateUnfinished],
  ['tiered', TIERED_SINCE, generateTiered],
  ['archived', ARCHIVED_SINCE, generateArchived],
  ['processes', PROCESSES_SINCE, generateProcesses],
  ['library', LIBRARY_SINCE, generateLibrary],
  ['library-versions', LIBRARY_VERSIONS_SINCE, generateLibraryVersions],
  ['adapters', ADAPTERS_SINCE, generateAdapters],
  ['placed', PLACED_SINCE, generatePlaced],
  ['standby', STANDBY_SINCE, generateStandby],
  ['succession', SUCCESSION_SINCE, generateSuccession],
  ['queue', QUEUE_SINCE, generateQueue],
  ['schedule', SCHEDULE_SINCE, generateSchedule],
  ['collections', COLLECTIONS_SINCE, generateCollections],
  ['default-backup', DEFAULT_BACKUP_SINCE, generateDefaultBackup],
  ...SCENES.filter((scene) => scene.createdBy === undefined || scene.release === release).map(
    (scene): Recorder => [scene.part, scene.release, (checkout) => generateVoters(checkout, scene)],
  ),
];

const parts = recorders.map(([part]) => part);
if (release === undefined || only.some((part) => !parts.includes(part))) {
  console.error(`usage: node tools/bootstrap.mjs test/compat/record.ts VERSION [${parts.join('|')}]...`);
  process.exit(1);
}

try {
  const checkout = installRelease(release);
  mkdirSync(recordingOf(release), { recursive: true });
  for (const [part, since, record] of recorders) {
    if (compareVersions(release, since) < 0 || (only.length > 0 && !only.includes(part))) continue;
    console.log(`recording ${part}`);
    await record(checkout);
  }
} finally {
  await endAll();
  removeDirectories();
}
