import { readFileSync } from 'node:fs';
import { registerHooks } from 'node:module';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { shortenSourceImports } from '../../packages/cli/src/source-imports.ts';
// Not the entry point of the test kit, which would load the modules before they can be patched.
import { type Patch, patched } from '../../packages/testkit/src/patching/patch.ts';

export type { Patch };

/** Disables assertions, so that a fault can propagate to its visible effect. */
export const noAssertions: Patch = {
  file: 'packages/base/src/assert.ts',
  find: 'if (!condition) throw',
  replace: 'if (false) throw',
};

/** A transformation of every module in a folder, applied after the patches. */
export interface Rewriting {
  /** Relative to the repository root, with a trailing slash. */
  readonly folder: string;
  readonly rewritten: (text: string) => string;
}

const root = fileURLToPath(new URL('../../', import.meta.url));

/** The patched texts by absolute path. Throws an AggregateError with every patch that does not apply. */
export function patchedFiles(patches: readonly Patch[]): ReadonlyMap<string, string> {
  const texts = new Map<string, string>();
  const errors: unknown[] = [];
  for (const patch of patches) {
    const path = join(root, patch.file);
    try {
      texts.set(path, patched(texts.get(path) ?? readFileSync(path, 'utf8'), patch));
    } catch (error) {
      errors.push(error);
    }
  }
  if (errors.length > 0)
    throw new AggregateError(errors, 'stale source patches: run `npm run mutants -- check`');
  return texts;
}

/**
 * Installs a loader hook that applies the patches. Call it before importing any patched module. Returns a
 * function that lists the patches whose module the hook has not loaded.
 */
export function loadWith(patches: readonly Patch[], rewriting?: Rewriting): () => readonly Patch[] {
  const texts = patchedFiles(patches);
  const seen = new Set<string>();
  shortenSourceImports();
  registerHooks({
    load(url, context, nextLoad) {
      const loaded = nextLoad(url, context);
      if (!url.startsWith('file:')) return loaded;
      const path = fileURLToPath(url);
      seen.add(path);
      let source = texts.get(path);
      if (rewriting !== undefined && path.startsWith(join(root, rewriting.folder))) {
        source = rewriting.rewritten(source ?? readFileSync(path, 'utf8'));
      }
      return source === undefined ? loaded : { ...loaded, source };
    },
  });
  return () => patches.filter(({ file }) => !seen.has(join(root, file)));
}
