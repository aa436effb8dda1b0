import { FlotillaError } from '@flotilla/base';
import { limits } from '@flotilla/wire';
import { adminCall } from '../../calls/admin-call.ts';
import type { ClientCore } from '../../core/index.ts';
import { UnsupportedError } from '../../errors.ts';
import type { CallOptions } from '../../promise-operations.ts';

/** An interrupted command should end promptly. The lease then expires by itself. */
const RELEASE_TIMEOUT_MS = 1_000;

const LEASE_TEXT = `${limits.scaleLeaseMs / 1_000} s`;

/** The right of one run of `scale` to take steps. The controller's leader grants it to one run at a time. */
export class ScaleLease {
  readonly #core: ClientCore;
  readonly #call: CallOptions;
  readonly #run: string;
  #isHeld = false;
  /** A leader of 0.8.0 grants no leases. */
  #isSupported = true;

  constructor(core: ClientCore, call: CallOptions) {
    this.#core = core;
    this.#call = call;
    this.#run = core.requestId();
  }

  /** Acquires or renews the lease. If that is not possible now, returns what the run waits for. */
  async claim(): Promise<string | undefined> {
    if (!this.#isSupported) return undefined;
    try {
      const params = { run: this.#run, action: this.#isHeld ? 'renew' : 'acquire' } as const;
      const { isHeld, holder } = await adminCall(this.#core, 'scaleLease', params, this.#call);
      this.#isHeld = isHeld;
      if (isHeld) return undefined;
      return holder === undefined
        ? `the controller has a new leader, which waits ${LEASE_TEXT} for a scale that may be running`
        : `another scale is running (${holder}): this one continues when that ends, or ${LEASE_TEXT} after it is killed`;
    } catch (error) {
      if (!(error instanceof UnsupportedError)) throw error;
      this.#isSupported = false;
      return undefined;
    }
  }

  async release(): Promise<void> {
    if (!this.#isHeld) return;
    try {
      const params = { run: this.#run, action: 'release' } as const;
      await adminCall(this.#core, 'scaleLease', params, { timeout: RELEASE_TIMEOUT_MS });
    } catch (error) {
      if (!(error instanceof FlotillaError)) throw error;
    }
  }
}
