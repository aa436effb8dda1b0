import type { Flags, OptionsOf } from '../../framework/flags.ts';

/** The flags that `openDestination` reads. */
export const destinationFlags = {
  encryptionKey: ['--encryption-key <file>', 'the key of encrypted backups, from cert encryption-key'],
  s3Addressing: [
    '--s3-addressing <style>',
    'path or virtual: whether the bucket goes in the path or the host name (FLOTILLA_S3_ADDRESSING; default: path if AWS_ENDPOINT_URL is set)',
  ],
} as const satisfies Flags;
export type DestinationOptions = OptionsOf<typeof destinationFlags>;
