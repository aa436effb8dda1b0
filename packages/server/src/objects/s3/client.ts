import { Agent } from 'node:https';
import { S3Client, type S3ClientConfig } from '@aws-sdk/client-s3';
import { quote, UsageError } from '@flotilla/base';
import { caBundleContext } from './ca-bundle.ts';
import { reloadRejectedCredentials } from './credentials.ts';

const ADDRESSING = 'FLOTILLA_S3_ADDRESSING';
const SDK_SOCKETS_MAX = 50;

function isPathStyle(flag: string | undefined): boolean | undefined {
  const style = flag ?? (process.env[ADDRESSING] || undefined);
  if (style === undefined) return undefined;
  if (style === 'path' || style === 'virtual') return style === 'path';
  const place = flag === undefined ? ADDRESSING : '--s3-addressing';
  throw new UsageError(`${place}: ${quote(style)} is not an addressing style: use path or virtual`);
}

/** A handler or an agent of the caller keeps its own CAs. */
function withCaBundle(config: S3ClientConfig): S3ClientConfig {
  const { requestHandler = {} } = config;
  if ('handle' in requestHandler) return config;
  const secureContext = caBundleContext();
  if (secureContext === undefined) return config;
  // Given only options, the SDK sends uploads of 2 MiB or more through another agent, which lacks them.
  const httpsAgent = new Agent({ secureContext, keepAlive: true, maxSockets: SDK_SOCKETS_MAX });
  return { ...config, requestHandler: { httpsAgent, ...requestHandler } };
}

/** The AWS SDK finds the credentials, region and endpoint. `addressing` is the value of `--s3-addressing`. */
export function newS3Client(config: S3ClientConfig, addressing?: string): S3Client {
  const { AWS_ENDPOINT_URL, AWS_ENDPOINT_URL_S3, AWS_REGION, AWS_PROFILE } = process.env;
  const hasEndpoint = Boolean(AWS_ENDPOINT_URL_S3 || AWS_ENDPOINT_URL);
  // Object Lock requires a checksum, but not every other server accepts one. A profile can also name the endpoint.
  const checksums = async (): Promise<'WHEN_SUPPORTED' | 'WHEN_REQUIRED'> =>
    (await client.config.serviceConfiguredEndpoint?.()) ? 'WHEN_REQUIRED' : 'WHEN_SUPPORTED';
  const client: S3Client = new S3Client({
    // Other S3 servers seldom have a host name for each bucket, or regions.
    forcePathStyle: isPathStyle(addressing) ?? hasEndpoint,
    ...(hasEndpoint && !AWS_REGION && !AWS_PROFILE ? { region: 'us-east-1' } : {}),
    followRegionRedirects: true,
    ...(process.env.AWS_REQUEST_CHECKSUM_CALCULATION ? {} : { requestChecksumCalculation: checksums }),
    // Manifests and stubs have their own checksums.
    responseChecksumValidation: 'WHEN_REQUIRED',
    ...withCaBundle(config),
  });
  reloadRejectedCredentials(client);
  return client;
}
