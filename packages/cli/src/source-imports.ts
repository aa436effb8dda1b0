import { type ResolveFnOutput, type ResolveHookSync, registerHooks } from 'node:module';

/**
 * Speeds up startup from source. By default Node stats the file and looks for a package.json on every import,
 * which is about an eighth of a store's startup time. Our relative imports name ES modules with explicit
 * extensions and no symlinks, and workspace packages resolve identically for every importer.
 */

const ourPackages = new Map<string, ResolveFnOutput>();

const resolve: ResolveHookSync = (specifier, context, next) => {
  if (specifier.startsWith('@flotilla/')) {
    const found = ourPackages.get(specifier) ?? { ...next(specifier, context), shortCircuit: true };
    ourPackages.set(specifier, found);
    return found;
  }
  if (!specifier.startsWith('.') || !specifier.endsWith('.ts')) return next(specifier, context);
  return { url: new URL(specifier, context.parentURL).href, format: 'module-typescript', shortCircuit: true };
};

export function shortenSourceImports(): void {
  registerHooks({ resolve });
}
