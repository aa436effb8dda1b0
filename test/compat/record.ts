// Records the public surface and a data directory of a release under test/compat/releases.
import { mkdirSync } from 'node:fs';
import { removeDirectories } from '../process/harness/resources.ts';
import { endAll } from '../process/harness/running.ts';
import { generateFixture } from './fixture/generate.ts';
import { installRelease, recordingOf } from './releases.ts';
import { collectors } from './surface/collectors.ts';
import { writeSurface } from './surface/surface.ts';

const [release, only] = process.argv.slice(2);
if (release === undefined || !/^\w[\w.-]*$/.test(release) || ![undefined, 'surface', 'data'].includes(only)) {
  console.error('usage: node tools/bootstrap.mjs test/compat/record.ts REVISION [surface|data]');
  process.exit(1);
}

try {
  const checkout = installRelease(release);
  mkdirSync(recordingOf(release), { recursive: true });
  if (only !== 'data') {
    for (const [part, collect] of Object.entries(collectors)) {
      console.log(`recording ${part}`);
      writeSurface(release, part, await collect(checkout));
    }
  }
  if (only !== 'surface') {
    console.log('recording the data directory');
    await generateFixture(checkout);
  }
} finally {
  await endAll();
  removeDirectories();
}
