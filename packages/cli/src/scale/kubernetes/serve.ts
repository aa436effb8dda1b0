import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { resolvePath } from '@flotilla/server/texts';
import type { Context, Options } from '../../command-spec.ts';
import { ownConnections } from '../../connections.ts';
import { CommandFailure, messageOf } from '../../failure.ts';
import { untilSignal } from '../../signals/until-signal.ts';
import { KubernetesObjects } from './objects.ts';
import { Scaler } from './scaler.ts';

const POLL_MS = 2_000;

async function objectsOf(options: Options): Promise<KubernetesObjects> {
  const name = options.statefulset as string;
  const api = options.kubernetesApi as string;
  const credentials = resolvePath(options.kubernetesCredentials as string);
  const other = ['without', 'groups', 'plan', 'json'].find((option) => options[option]);
  if (other !== undefined) throw new CommandFailure(`--statefulset cannot be used with --${other}: omit one`);
  if (!/^[a-z\d][a-z\d-]{0,62}$/.test(name))
    throw new CommandFailure(
      `"${name}" is not the name of a StatefulSet: use the form --statefulset flotilla`,
    );
  if (URL.parse(api)?.protocol !== 'https:')
    throw new CommandFailure(`"${api}" is not an HTTPS URL: use the form https://kubernetes.default.svc`);
  const namespace = await readFile(join(credentials, 'namespace'), 'utf8').catch((error: Error) => {
    throw new CommandFailure(`${messageOf(error)}. Outside a pod, the scaler needs --kubernetes-credentials`);
  });
  return new KubernetesObjects({ api, credentials, name, namespace: namespace.trim() });
}

/** Runs the scaler until a signal arrives. */
export async function serveScaler({ globals, output }: Context, options: Options): Promise<void> {
  const scaler = new Scaler(
    await objectsOf(options),
    () => ownConnections.open(globals, globals.timeoutMs),
    (text) => output.note(text),
  );
  await untilSignal(async (signal) => {
    while (!signal.aborted) {
      await scaler.reconcile();
      await sleep(POLL_MS, undefined, { signal }).catch(() => {});
    }
    await scaler.disconnect();
  });
}
