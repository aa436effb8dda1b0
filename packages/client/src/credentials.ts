import type { TlsIdentity } from '@flotilla/transport';
import type { CredentialSource } from './core/options.ts';

/** Asks the application for its token and certificate, and counts their changes. */
export class Credentials implements CredentialSource {
  version = 0;
  /** The network calls these for each new connection. */
  readonly providers: { readonly identity?: () => TlsIdentity; readonly token?: () => string };

  constructor(identity: (() => TlsIdentity) | undefined, token: (() => string) | undefined) {
    this.providers = {
      ...(identity === undefined ? {} : { identity: this.#counted(identity) }),
      ...(token === undefined ? {} : { token: this.#counted(token) }),
    };
  }

  refresh(): void {
    try {
      this.providers.token?.();
      this.providers.identity?.();
    } catch {
      // Without usable credentials, the caller receives the denial. The next denial asks again.
    }
  }

  #counted<T>(provide: () => T): () => T {
    let last: T | undefined;
    return () => {
      const current = provide();
      if (current !== last) this.version++;
      last = current;
      return current;
    };
  }
}
