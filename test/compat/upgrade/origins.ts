import { must } from '@flotilla/base';
import { recordedReleases } from '../releases.ts';

/** The only release that runs beside the working tree. */
export const PREVIOUS_RELEASE: string = must(recordedReleases().at(-1), 'a recorded release');

/** The last release whose clusters migrate. Its scenarios use TLS. */
export const LAST_MIGRATED_RELEASE = '0.7.0';

/** The releases from which the suite starts by default. */
export const ORIGINS: readonly string[] = ['0.1.0', LAST_MIGRATED_RELEASE, PREVIOUS_RELEASE];
