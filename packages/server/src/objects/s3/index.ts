/** Loads the S3 client, which is large. Import it lazily. */
export { newS3Client } from './client.ts';
export { isAbsent, reasonOf } from './errors.ts';
export { type Range, RangeMismatch, rangeOf } from './range.ts';
