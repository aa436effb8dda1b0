import { type ResolveFnOutput, type ResolveHookSync, registerHooks } from 'node:module';

/**
 * Run from its sources, a store is four hundred modules of ours, and for each import Node looks at the disk
 * and for a package.json: an eighth of the time that a store takes to start. Our sources are ES modules and no links, and name
 * each other with their endings, so the name says all. And a package of ours is the same one, whoever imports it.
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
