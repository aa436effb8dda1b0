import type { S3Client } from '@aws-sdk/client-s3';
import { statusOf } from './errors.ts';

/** A reload may start a process or call a token service. */
const RELOAD_INTERVAL_MS = 1_000;
/** S3 reports these with status 400. */
const tokenErrors = ['ExpiredToken', 'InvalidToken', 'TokenRefreshRequired'];

type Provider = S3Client['config']['credentials'];

function isRejection(error: unknown): boolean {
  return [401, 403].includes(statusOf(error)) || tokenErrors.includes((error as Error).name);
}

async function identityOf(provider: Provider): Promise<string> {
  const { accessKeyId, secretAccessKey, sessionToken } = await provider();
  return JSON.stringify([accessKeyId, secretAccessKey, sessionToken]);
}

/**
 * Makes the client load its credentials again when the server rejects them, and repeat the request if they have changed. By
 * itself, the SDK reads a profile once, and renews only credentials that state their expiry.
 */
export function reloadRejectedCredentials({ config, middlewareStack }: S3Client): void {
  // The handler has the trusted CAs. The client for STS would inherit it, but that for single sign-on would not.
  const clientConfig = { requestHandler: config.requestHandler };
  const newProvider = (): Provider =>
    config.credentialDefaultProvider({ parentClientConfig: config, clientConfig, ignoreCache: true });
  let reloading: Promise<void> | undefined;
  let nextReloadAtMs = 0;
  const reload = async (): Promise<void> => {
    nextReloadAtMs = performance.now() + RELOAD_INTERVAL_MS;
    try {
      const provider = newProvider();
      if ((await identityOf(provider)) !== (await identityOf(config.credentials)))
        config.credentials = provider;
    } catch {
      // The file may be half written. The request reports its rejection, and a later one reloads again.
    }
  };
  config.credentials = newProvider();
  middlewareStack.add(
    (send) => async (request) => {
      const used = config.credentials;
      try {
        return await send(request);
      } catch (error) {
        if (!isRejection(error)) throw error;
        if (performance.now() >= nextReloadAtMs) reloading = reload();
        await reloading;
        if (config.credentials === used) throw error;
        return send(request);
      }
    },
    { step: 'initialize' },
  );
}
