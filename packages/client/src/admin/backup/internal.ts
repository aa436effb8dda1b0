/** What the commands need to manage the files of backups, and to restore them. */

export { describeBackup } from './ancestry.ts';
export { isDenied } from './backup-error.ts';
export { encryptedBytes } from './encryption.ts';
export { readManifest } from './manifest.ts';
export { ancestryName } from './names.ts';
export { checkPrefixPlacement } from './placement-rules.ts';
export { SuccessionRecords } from './succession/records.ts';
export { planTakeover } from './succession/takeover.ts';
