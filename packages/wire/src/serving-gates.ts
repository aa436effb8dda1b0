import { supports as anyFormatSupports, type Feature, type features } from './versions.ts';

/** The formats up to `SERVED_FORMAT`. Every cluster that serves clients has their features. */
type ReachedFormat = 1 | 2 | 3 | 4 | 5 | 6 | 7;

/** The features that a cluster which serves clients may still lack. */
type LaterFeature = { [F in Feature]: (typeof features)[F] extends ReachedFormat ? never : F }[Feature];

/**
 * Whether the format of a group or a config has a feature. Only the state machines may test for the earlier ones, through
 * `@flotilla/wire/internal/versions`.
 */
export const supports: (format: number, feature: LaterFeature) => boolean = anyFormatSupports;
