export { FlotillaError } from '@flotilla/base';
export type * from './api.ts';
export { RaftError } from './core/errors.ts';
export { openRaft } from './open.ts';
export { recoverRaft, restoreRaft } from './recovery/recover.ts';
