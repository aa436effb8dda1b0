import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { freePorts, temporaryDirectory } from '../../support/process/resources.ts';
import { Running, root } from '../../support/process/running.ts';
import { until } from '../../support/process/waits.ts';

/** Runs nginx on loopback with the configuration in `deploy/nginx`. */

export const hasNginx: boolean = spawnSync('nginx', ['-v']).status === 0;

export interface Nginx extends AsyncDisposable {
  readonly url: string;
  /** The path and status of each finished request, such as `/v1/get 200`. */
  requests(): string[];
}

interface NginxOptions {
  /** A directory with `ca.crt`, `gateway.crt` and `gateway.key`. Without it, neither side uses TLS. */
  readonly certificates?: string;
  /** Uses the defaults of nginx instead: HTTP/1.0 to the gateways, and 10 s without a gateway that has failed. */
  readonly hasDefaults?: boolean;
}

function siteOf(
  address: string,
  gateways: readonly string[],
  { certificates, hasDefaults }: NginxOptions,
): string {
  const hosts = gateways.map((url) => new URL(url).host);
  if (hasDefaults === true) {
    return `upstream gateways { ${hosts.map((host) => `server ${host};`).join(' ')} }
      server { listen ${address}; location / { proxy_pass http://gateways; proxy_set_header Host localhost; } }`;
  }
  const site = readFileSync(join(root, 'deploy/nginx/flotilla.conf'), 'utf8')
    .replace('listen 7400', `listen ${address}`)
    .replace(/server 127\.0\.0\.1:741\d(.*)/g, (_, rest) =>
      hosts.length > 0 ? `server ${hosts.shift()}${rest}` : '',
    );
  if (certificates !== undefined) return site.replaceAll('/etc/flotilla', certificates);
  return site
    .replace(' ssl;', ';')
    .replace('https://', 'http://')
    .replace(/^ *(?:proxy_)?ssl_.*/gm, '');
}

export async function startNginx(gateways: readonly string[], options: NginxOptions = {}): Promise<Nginx> {
  const directory = temporaryDirectory();
  const file = (name: string): string => join(directory, name);
  const port = await freePorts(1);
  const temporaryPaths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(
    (kind) => `${kind}_temp_path ${file(kind)};`,
  );
  writeFileSync(
    file('nginx.conf'),
    `daemon off; master_process off; pid ${file('pid')}; events { worker_connections 2048; }
    http {
      log_format brief '$request_uri $status'; access_log ${file('requests')} brief; ${temporaryPaths.join(' ')}
      ${siteOf(`127.0.0.1:${port}`, gateways, options)}
    }`,
  );
  const running = new Running(['-e', 'stderr', '-p', directory, '-c', file('nginx.conf')], { file: 'nginx' });
  await until('nginx to listen', () => {
    if (!running.running) throw new Error(running.err.join('\n'));
    const socket = connect(port, '127.0.0.1');
    return once(socket, 'connect').then(
      () => socket.destroy(),
      () => undefined,
    );
  });
  return {
    url: `${options.certificates === undefined ? 'http' : 'https'}://127.0.0.1:${port}`,
    requests: () => readFileSync(file('requests'), 'utf8').split('\n').slice(0, -1),
    async [Symbol.asyncDispose]() {
      await running.stop();
    },
  };
}
