import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { must, Prng } from '@flotilla/base';
import { contentsOf } from '../../support/process/directory-contents.ts';
import { problemOf } from './check.ts';
import { cutOf } from './cuts.ts';
import { Disk, latestVersions, powerCut } from './disk.ts';
import type { Report, Task } from './examine.ts';
import { Guarantees } from './guarantees.ts';
import { recordingIn } from './record.ts';
import { sabotages } from './sabotage.ts';
import { RESERVE, readTrace } from './trace.ts';

/** Replays a recording once and checks each image at the event of its power cut. */

const LOCK_BYTES = 2_256;

/**
 * Lock files are written through a memory map, which the trace does not show, so their contents must not
 * matter.
 */
function randomizeLocks(path: string, random: Prng): void {
  const files = ['log', 'state', 'state/tables'].map((name) => join(path, 'data', name, 'lock.mdb'));
  const noise = Uint8Array.from({ length: LOCK_BYTES }, () => random.u32());
  for (const file of files) if (existsSync(file)) writeFileSync(file, noise);
}

function send(report: Report): void {
  process.send?.(report);
}

async function run({ folder, seed, images, sabotage }: Task): Promise<void> {
  const recording = recordingIn(folder);
  const trace = readTrace(recording);
  const events =
    sabotage === undefined
      ? trace
      : trace.map(must(sabotages[sabotage], () => `unknown sabotage ${sabotage}`));
  const cuts = images
    .filter((image) => image > 0)
    .map((image) => {
      const random = new Prng(seed).fork(`image ${image}`);
      return { image, random, after: cutOf(events, image, random) };
    })
    .sort((left, right) => left.after - right.after);
  const disk = new Disk();
  const guarantees = new Guarantees();
  const path = join(folder, 'image');
  for (const [at, event] of events.entries()) {
    disk.take(event);
    if (event.kind === 'note') guarantees.take(event.note);
    while (cuts[0]?.after === at + 1) {
      const { image, random } = must(cuts.shift(), 'a cut');
      send({ image });
      rmSync(path, { recursive: true, force: true });
      disk.store(path, powerCut(random));
      randomizeLocks(path, random);
      const problem = await problemOf(path, guarantees);
      if (problem !== undefined) return send({ image, problem });
    }
  }
  if (!images.includes(0)) return;
  send({ image: 0 });
  rmSync(path, { recursive: true, force: true });
  disk.store(path, latestVersions);
  // A write that bypassed the traced calls would invalidate all images.
  const rebuilt = contentsOf(path);
  const real = contentsOf(recording.disk).filter((line) => !line.startsWith(RESERVE));
  const isOther = (line: string): boolean => !rebuilt.includes(line) || !real.includes(line);
  const other = [...real, ...rebuilt].find(isOther)?.split(' ')[0];
  if (other !== undefined)
    send({ image: 0, problem: `${other} was changed by calls that are not in the trace` });
}

process.once('message', (task: Task) => {
  run(task).then(
    () => process.disconnect?.(),
    (error: unknown) => {
      console.error(error);
      process.exit(1);
    },
  );
});
