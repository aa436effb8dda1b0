import { token } from './session.js';

/** Longer than the store's own timeouts, whose messages say more. */
const TIMEOUT_MS = 15_000;

/** Requests JSON from the store. A new request cancels the previous one, so that responses cannot overtake each other. */
export class LatestRequest {
  #controller = new AbortController();

  cancel() {
    this.#controller.abort();
  }

  /**
   * Returns undefined if the request was cancelled.
   * @template Body
   * @param {string} path
   * @param {Record<string, string>} [keyQuery] the parameters of a key browser request
   * @returns {Promise<{ body?: Body, error?: string | undefined, status?: number } | undefined>}
   */
  async get(path, keyQuery) {
    this.cancel();
    this.#controller = new AbortController();
    const { signal } = this.#controller;
    try {
      // The page's own URL may contain a password, which `fetch` rejects.
      const response = await fetch(location.origin + path, {
        headers: {
          ...(keyQuery && { 'flotilla-query': `${new URLSearchParams(keyQuery)}` }),
          ...(token() !== null && { authorization: `Bearer ${token()}` }),
        },
        signal: AbortSignal.any([signal, AbortSignal.timeout(TIMEOUT_MS)]),
      });
      if (response.ok) return { body: await response.json() };
      const status = `${response.status} ${response.statusText}`.trim();
      const error = (await response.text()).trim() || `the request failed with HTTP status ${status}`;
      return { error, status: response.status };
    } catch {
      return signal.aborted ? undefined : { error: 'the store did not respond: try again' };
    }
  }
}
