// `npm run image -- DIRECTORY [--arch amd64|arm64]` builds the package `flotilla`, which then assembles the image's files.
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { writeFlotillaPackage } from '../pack/packages.ts';

const directory = mkdtempSync(join(tmpdir(), 'flotilla-image-'));
try {
  await writeFlotillaPackage(directory, { isEsmOnly: true });
  const program = join(directory, 'dist', 'bundle', 'esm', 'assemble-image.js');
  const { status } = spawnSync(process.execPath, [program, ...process.argv.slice(2)], { stdio: 'inherit' });
  process.exitCode = status ?? 1;
} finally {
  rmSync(directory, { recursive: true, force: true });
}
