import type { Target } from './ratios.ts';

/** The previous release, with which the working tree is compared. It always runs with its own client. */
export const RELEASE = '0.8.0';

/** The targets for a rate and for a cost, as ratios to those of the release. They allow for noise. */
export const RATE_KEPT: Target = { least: 0.9 };
export const COST_KEPT: Target = { most: 1.1 };
