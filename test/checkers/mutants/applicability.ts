import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { noAssertions, type Patch } from '../../support/patches.ts';
import { models } from '../models/models.ts';
import { patchedTexts } from './apply.ts';
import { mutants } from './named/index.ts';
import { allSites } from './places.ts';
import { root } from './suites.ts';
import { survivors } from './survivors.ts';
import { sabotages } from './system/index.ts';

/** Patches that are applied together, in order. */
export interface PatchSet {
  readonly name: string;
  readonly patches: readonly Patch[];
}

function labelled(kind: string, sets: readonly PatchSet[]): readonly PatchSet[] {
  return sets.map(({ name, patches }) => ({ name: `${kind} ${name}`, patches }));
}

export const patchSets: readonly PatchSet[] = [
  ...labelled('mutant', mutants),
  ...labelled('sabotage', sabotages),
  ...models.flatMap(({ name, bounds, variants }) => [
    ...labelled(`${name} search`, bounds),
    ...variants.map((variant) => {
      const search = bounds.find((each) => each.name === variant.bounds);
      const patches = [...(search?.patches ?? []), noAssertions, ...variant.patches];
      return { name: `${name} variant ${variant.name}`, patches };
    }),
  ]),
];

/** One message for each patch that does not apply, and for each set that leaves a syntax error. */
export function patchProblems({ name, patches }: PatchSet): readonly string[] {
  try {
    patchedTexts(patches);
    return [];
  } catch (error) {
    const errors: readonly Error[] = error instanceof AggregateError ? error.errors : [error as Error];
    return errors.map(({ message }) => `${name}: ${message}`);
  }
}

/** One message for each accepted survivor whose code no longer exists. */
export function survivorProblems(): readonly string[] {
  const names = new Set(allSites().map(({ name }) => name));
  return survivors
    .filter(({ place }) => !names.has(place))
    .map(({ place }) => `survivor "${place}": no such code; update test/checkers/mutants/survivors.ts`);
}

/** One message for each sabotage whose scripted test was renamed or deleted. */
export function scriptProblems(): readonly string[] {
  return sabotages.flatMap(({ name, world }) =>
    'test' in world && !existsSync(join(root, world.test))
      ? [`sabotage ${name}: ${world.test} does not exist`]
      : [],
  );
}
