import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';

/** `delay` closes the caller's connection at once, and delivers the request later. */
export const FAULTS = ['drop-request', 'drop-reply', 'delay', 'repeat'] as const;

interface Plan {
  readonly fault: (typeof FAULTS)[number] | undefined;
  /** Before a delayed or repeated copy is sent. */
  readonly delayMs: number;
  /** Replaces the gateway's reply, with status 504. */
  readonly errorBody?: string | undefined;
}

export interface FaultyProxy extends AsyncDisposable {
  readonly url: string;
}

/** Forwards each request to the gateway that `target` returns. Disposing of it waits for the delayed copies. */
export async function startProxy(target: () => string, plan: () => Plan): Promise<FaultyProxy> {
  const copies: Promise<unknown>[] = [];
  const headers = { 'content-type': 'application/json' };
  const server = createServer((request, response) => {
    const serve = async (body: string): Promise<unknown> => {
      const forward = async (): Promise<[number, string]> => {
        const reply = await fetch(`${target()}${request.url}`, { method: 'POST', headers, body });
        return [reply.status, await reply.text()];
      };
      const { fault, delayMs, errorBody } = plan();
      if (fault === 'delay' || fault === 'repeat')
        copies.push(
          sleep(delayMs)
            .then(forward)
            .catch(() => {}),
        );
      if (fault === 'delay' || fault === 'drop-request') return response.destroy();
      const [status, reply] = await forward();
      if (errorBody !== undefined) return response.writeHead(504, headers).end(errorBody);
      return fault === 'drop-reply' ? response.destroy() : response.writeHead(status, headers).end(reply);
    };
    text(request)
      .then(serve)
      .catch(() => response.destroy());
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    async [Symbol.asyncDispose]() {
      server.close().closeAllConnections();
      await Promise.all(copies);
    },
  };
}
