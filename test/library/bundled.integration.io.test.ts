import { execFile } from 'node:child_process';
import { existsSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { build } from 'rolldown';
import { afterEach, expect, test } from 'vitest';
import { removeDirectories, temporaryDirectory } from '../support/process/resources.ts';

afterEach(removeDirectories);

test('an application that bundles the library gets the remedy, and keeps its process', async () => {
  const packages = join(import.meta.dirname, '../../packages');
  const cwd = temporaryDirectory();
  const [input, file] = [join(cwd, 'source.mjs'), join(cwd, 'bundle.mjs')];
  symlinkSync(join(packages, 'storage/node_modules'), join(cwd, 'node_modules'));
  writeFileSync(
    input,
    `import { openRaft } from ${JSON.stringify(join(packages, 'library/src/index.ts'))};
    openRaft({ dataDir: 'data', apply() {} }).catch((error) => console.log(error.message));`,
  );
  await build({
    input,
    platform: 'node',
    external: ['lmdb', 'lz4-napi', 'msgpackr-extract'],
    resolve: { conditionNames: ['flotilla-source', 'node', 'default'] },
    output: { file, codeSplitting: false },
  });
  const { stdout } = await promisify(execFile)(process.execPath, [file], { cwd });
  expect(stdout).toContain('mark the package "flotilla" as external');
  expect(existsSync(join(cwd, 'data'))).toBe(false);
});
