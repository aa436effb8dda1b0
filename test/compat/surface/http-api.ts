import type { Checkout } from '../../support/process/checkout.ts';
import { startHttpGateway } from '../../support/process/http.ts';
import { temporaryDirectory } from '../../support/process/resources.ts';
import { type OpenApi, surfaceOfApi } from './openapi.ts';
import type { Surface } from './surface.ts';

/** Starts a gateway, and lists its HTTP routes. Other tests check that it behaves as its description says. */
export async function collectHttpApi(checkout: Checkout): Promise<Surface> {
  const { store, address } = await checkout.startSingleStore(temporaryDirectory(), 1);
  const { url, server } = await startHttpGateway([address], checkout);
  try {
    const response = await fetch(`${url}/v1/openapi.json`);
    return surfaceOfApi((await response.json()) as OpenApi);
  } finally {
    await Promise.all([server.stop('SIGKILL'), store.stop('SIGKILL')]);
  }
}
