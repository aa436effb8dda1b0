/** What backups and tiered storage share. It does not load the S3 client. */
export { syncDirectory } from '@flotilla/storage/internal/sync-directory';
export { createDirectory, unlessAbsent, writeFileAtomically } from './files.ts';
export { parseS3Location } from './location.ts';
