import { assert, DecodeError, must, Reader, Writer } from '@flotilla/base';
import type { StateStore, StateView } from '@flotilla/ports';
import {
  applyConfigDelta,
  type ClusterConfig,
  type ConfigDelta,
  type ConfigSummary,
  diffConfig,
  readConfig,
  readConfigDelta,
  writeConfig,
  writeConfigDelta,
} from '@flotilla/wire';
import { controllerLimits, numberedKey, Row, rowKey } from './format.ts';

/**
 * Stores every config permanently. The latest has its own row, so startup reads one row however long the
 * history is. Each config also has a numbered row with a delta from its predecessor or, periodically, a full
 * copy, which bounds the cost of reconstructing any version.
 */
const Form = { whole: 1, delta: 2 } as const;

export class ConfigHistory {
  readonly #store: StateStore;
  readonly #prefix: Uint8Array;
  /** The last config read. Callers usually read consecutive versions. */
  #last: ClusterConfig | undefined;

  constructor(store: StateStore, prefix: Uint8Array) {
    this.#store = store;
    this.#prefix = prefix;
  }

  /** Clears the cache and returns the latest config, or undefined before bootstrap. */
  load(): ClusterConfig | undefined {
    this.#last = undefined;
    return storedConfig(this.#store, this.#prefix);
  }

  /** Stores the next config. `former` must be the latest stored config. */
  put(former: ClusterConfig, config: ClusterConfig): void {
    assert(
      config.number === former.number + 1,
      () => `config ${config.number} after config ${former.number}`,
    );
    const whole = new Writer(64 + 16 * config.shards.length);
    writeConfig(whole, config);
    const newest = whole.finish();
    this.#store.put(newestKey(this.#prefix), newest);
    const out = new Writer(256);
    if (isStoredInFull(config.number)) {
      out.u8(Form.whole);
      out.raw(newest);
    } else {
      out.u8(Form.delta);
      writeConfigDelta(out, diffConfig(former, config));
    }
    this.#store.put(numberedKey(this.#prefix, Row.config, config.number), out.finish());
  }

  /** Returns the config with this number, or undefined if there is none. */
  get(number: number): ClusterConfig | undefined {
    if (this.#last?.number === number) return this.#last;
    const forward: ConfigDelta[] = [];
    let config: ClusterConfig | undefined;
    for (let at = number; config === undefined; at--) {
      if (this.#last?.number === at) {
        config = this.#last;
        continue;
      }
      const row = this.#row(at);
      if (row === undefined && at === number) return undefined;
      const { form, bytes } = must(row, () => `config ${at} is missing, but config ${number} depends on it`);
      if (form === Form.whole) config = readConfig(bytes);
      else forward.push(readConfigDelta(bytes));
    }
    for (const delta of forward.reverse()) {
      config = must(
        applyConfigDelta(config, delta),
        () => `the delta of config ${delta.number} does not apply to config ${delta.from}`,
      );
    }
    this.#last = config;
    return config;
  }

  /** Returns a config's time, author and cause. Reads exactly one row. */
  summary(number: number): ConfigSummary | undefined {
    const row = this.#row(number);
    if (row === undefined) return undefined;
    const { cause, author, atMs } =
      row.form === Form.whole ? readConfig(row.bytes) : readConfigDelta(row.bytes);
    return { number, cause, author, atMs };
  }

  #row(number: number): { readonly form: number; readonly bytes: Uint8Array } | undefined {
    const stored = this.#store.get(numberedKey(this.#prefix, Row.config, number));
    if (stored === undefined) return undefined;
    const from = new Reader(stored);
    const form = from.u8();
    if (form !== Form.whole && form !== Form.delta) {
      throw new DecodeError(`config ${number} is stored in the unknown form ${form}`, { number, form });
    }
    return { form, bytes: from.raw(from.remaining) };
  }
}

function newestKey(prefix: Uint8Array): Uint8Array {
  return rowKey(prefix, Row.newestConfig, new Uint8Array(0));
}

/** Returns the latest config in a stored state, or undefined before bootstrap. */
export function storedConfig(state: StateView, prefix: Uint8Array): ClusterConfig | undefined {
  const bytes = state.get(newestKey(prefix));
  return bytes === undefined ? undefined : readConfig(bytes);
}

/** Whether a config is stored in full. Config 1 always is, because it has no predecessor. */
function isStoredInFull(number: number): boolean {
  return (number - 1) % controllerLimits.configsPerCopy === 0;
}
