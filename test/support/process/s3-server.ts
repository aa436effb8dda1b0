import { existsSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { freePorts, temporaryDirectory } from './resources.ts';
import { Running } from './running.ts';
import { until } from './waits.ts';

/** A SeaweedFS server on loopback, for tests of `s3://` locations. */

export const hasS3Server: boolean = (process.env.PATH ?? '')
  .split(delimiter)
  .some((directory) => existsSync(join(directory, 'weed')));

const HOST = '127.0.0.1';
const credentials = { accessKey: 'test-access-key', secretKey: 'test-secret-key' };

/** Starts a server with one bucket; `endAll` stops it. Returns the environment of its clients. */
export async function startS3Server(bucket: string): Promise<Record<string, string>> {
  return (await runS3Server(bucket)).environment;
}

/** Like `startS3Server`, for a caller that also stops or suspends the server, or needs the S3 API at another address. */
export async function runS3Server(
  bucket: string,
  apiHost: string = HOST,
): Promise<{ readonly server: Running; readonly environment: Record<string, string> }> {
  const directory = temporaryDirectory();
  const identities = [
    { name: 'test', credentials: [credentials], actions: ['Admin', 'Read', 'Write', 'List'] },
  ];
  writeFileSync(join(directory, 's3.json'), JSON.stringify({ identities }));
  const first = await freePorts(8);
  const ports = ['s3', 'filer', 'master', 'volume'].flatMap((part, at) => [
    `-${part}.port=${first + at}`,
    `-${part}.port.grpc=${first + 4 + at}`,
  ]);
  const args = [
    'server',
    `-dir=${directory}`,
    `-ip=${HOST}`,
    `-ip.bind=${HOST}`,
    `-s3.ip.bind=${apiHost}`,
    '-master.telemetry=false',
    '-master.peers=none',
    '-master.volumeSizeLimitMB=128',
    '-volume.max=32',
    '-volume.preStopSeconds=0',
    '-s3',
    '-s3.config=s3.json',
    '-s3.port.iceberg=0',
    ...ports,
  ];
  const server = new Running(args, { file: 'weed', cwd: directory });
  await server.line(/Start Seaweed S3 API Server/);
  // A bucket is a directory of the filer.
  const created = (): Promise<true | undefined> =>
    fetch(`http://${HOST}:${first + 1}/buckets/${bucket}/`, { method: 'POST' }).then(
      ({ ok }) => ok || undefined,
      () => undefined,
    );
  await until('the bucket', created);
  const environment = {
    AWS_ENDPOINT_URL_S3: `http://${apiHost}:${first}`,
    AWS_ACCESS_KEY_ID: credentials.accessKey,
    AWS_SECRET_ACCESS_KEY: credentials.secretKey,
    AWS_SESSION_TOKEN: '',
    AWS_PROFILE: '',
    AWS_EC2_METADATA_DISABLED: 'true',
    AWS_CONFIG_FILE: join(directory, 'absent'),
    AWS_SHARED_CREDENTIALS_FILE: join(directory, 'absent'),
  };
  return { server, environment };
}
