/** What the commands need to read a destination into timelines, and to restore a prefix. */

export { DigestSum } from '@flotilla/wire';
export { correctedTime } from '../core/index.ts';
export { describeBackup, lacksAncestor } from './ancestry.ts';
export { isDenied } from './backup-error.ts';
export { ancestryName } from './names.ts';
export { checkPrefixPlacement } from './placement-rules.ts';
export { type LinkedPoint, linkPoints } from './points/catalog.ts';
export { readPointFile } from './points/point-file.ts';
export { readAhead } from './points/read-ahead.ts';
export type { Ancestry, ShardMark } from './ports.ts';
export { callStore } from './store-io.ts';
