import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { quote } from '@flotilla/base';
import type { Db } from '@flotilla/client';
import { parseSecretPath, resolvePath } from '@flotilla/server/texts';
import type { Context } from '../../../framework/command-spec.ts';
import { ownConnections } from '../../../framework/connections.ts';
import { CommandFailure, messageOf } from '../../../framework/failure.ts';
import { type GlobalOptions, parseOption } from '../../../framework/globals.ts';
import { serveReadiness } from '../../../framework/readiness.ts';
import { untilSignal } from '../../../framework/signals/until-signal.ts';
import type { ScaleOptions } from '../flags.ts';
import { checkAdmin, secureNewCluster, type TokenFiles } from './access.ts';
import { KubernetesObjects } from './objects.ts';
import { Scaler } from './scaler.ts';

const POLL_MS = 2_000;

async function objectsOf(name: string, options: ScaleOptions & GlobalOptions): Promise<KubernetesObjects> {
  const api = options.kubernetesApi;
  const credentials = resolvePath(options.kubernetesCredentials);
  const other = (['without', 'groups', 'plan', 'json'] as const).find((option) => options[option]);
  if (other !== undefined) throw new CommandFailure(`--statefulset cannot be used with --${other}: omit one`);
  if (!/^[a-z\d][a-z\d-]{0,62}$/.test(name))
    throw new CommandFailure(
      `${quote(name)} is not the name of a StatefulSet: use the form --statefulset flotilla`,
    );
  if (URL.parse(api)?.protocol !== 'https:')
    throw new CommandFailure(
      `${quote(api)} is not an HTTPS URL: use the form https://kubernetes.default.svc`,
    );
  const namespace = await readFile(join(credentials, 'namespace'), 'utf8').catch((error: Error) => {
    throw new CommandFailure(`${messageOf(error)}. Outside a pod, the scaler needs --kubernetes-credentials`);
  });
  return new KubernetesObjects({ api, credentials, name, namespace: namespace.trim() });
}

function tokenFilesOf({ globals }: Context, { appTokenFile }: ScaleOptions): TokenFiles | undefined {
  if (appTokenFile === undefined) return undefined;
  const jobs = globals.access.tokenFile;
  if (jobs === undefined)
    throw new CommandFailure('--app-token-file needs --token-file, whose token becomes that of an admin');
  return { jobs, app: parseOption('--app-token-file', () => parseSecretPath(appTokenFile)) };
}

async function connect({ globals, output }: Context, tokenFiles: TokenFiles | undefined): Promise<Db> {
  const db = await ownConnections.open(globals, globals.timeoutMs);
  try {
    await checkAdmin(db);
    if (tokenFiles !== undefined) await secureNewCluster(db, tokenFiles, (text) => output.note(text));
    return db;
  } catch (error) {
    await db.close();
    throw error;
  }
}

/** Runs the scaler until a signal arrives. */
export async function serveScaler(
  context: Context,
  name: string,
  options: ScaleOptions & GlobalOptions,
): Promise<void> {
  const { io, output } = context;
  const tokenFiles = tokenFilesOf(context, options);
  const scaler = new Scaler(
    await objectsOf(name, options),
    () => connect(context, tokenFiles),
    (text) => output.note(text),
  );
  const stopServing = await serveReadiness(io.environment, () => scaler.isReady);
  await untilSignal(async (signal) => {
    while (!signal.aborted) {
      await scaler.reconcile();
      await sleep(POLL_MS, undefined, { signal }).catch(() => {});
    }
    await scaler.disconnect();
  }).finally(stopServing);
}
