import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestProject } from 'vitest/node';
import { flotillaManifest } from '../../../tools/pack/manifests.ts';
import { bundleFlotilla } from '../../../tools/pack/packages.ts';

/**
 * Bundles the command once for the process tests. They start it hundreds of times, and it starts faster from
 * the bundle than from its sources. The smoke test still starts the sources.
 */
export async function setup({ config }: TestProject): Promise<(() => void) | undefined> {
  const directory = config.env.FLOTILLA_TEST_PACKAGE;
  if (directory === undefined) throw new Error('the project must set FLOTILLA_TEST_PACKAGE');
  // Several projects share the bundle. The first one builds and removes it.
  if (existsSync(directory)) return undefined;
  await bundleFlotilla(directory, { isEsmOnly: true });
  writeFileSync(join(directory, 'package.json'), JSON.stringify(flotillaManifest()));
  return () => rmSync(directory, { recursive: true, force: true });
}
