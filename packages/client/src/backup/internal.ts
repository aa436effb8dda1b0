/** What the commands need to manage the files of backups, and to restore a prefix. */

export { describeBackup } from './ancestry.ts';
export { isDenied } from './backup-error.ts';
export { ancestryName } from './names.ts';
export { checkPrefixPlacement } from './placement-rules.ts';
