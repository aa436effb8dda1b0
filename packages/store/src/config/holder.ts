import { CorruptionError, equalBytes, REBUILD_ADVICE, Writer } from '@flotilla/base';
import { EMPTY_CONFIG } from '@flotilla/controller';
import type { LostRange, StateStore } from '@flotilla/ports';
import {
  applyConfigDelta,
  type ClusterConfig,
  diffConfig,
  readConfig,
  readConfigDelta,
  writeConfig,
  writeConfigDelta,
} from '@flotilla/wire';

/** Sorts after every group's range in the state store, because 0xffffffff is not a valid gid. */
export const CONFIG_KEY: Uint8Array = Uint8Array.of(0xff, 0xff, 0xff, 0xff, 0x01);

/** An update of the local config. */
export interface ConfigChange {
  readonly config: ClusterConfig;
  readonly encoded: Uint8Array;
  /** The number of the previous config. */
  readonly from: number;
  /** The delta from the previous config; undefined if there was none. */
  readonly delta: Uint8Array | undefined;
  /** False if it comes from this store's controller replica. */
  readonly isFromPeer: boolean;
}

function deltaOf(former: ClusterConfig, config: ClusterConfig): Uint8Array | undefined {
  if (former.number === 0) return undefined;
  const out = new Writer(512);
  writeConfigDelta(out, diffConfig(former, config));
  return out.take();
}

export function holdsConfig({ from }: LostRange): boolean {
  return equalBytes(from, CONFIG_KEY);
}

/** Writes the store's config into the open transaction, and returns its encoding. */
export function saveConfig(stateStore: StateStore, config: ClusterConfig): Uint8Array {
  const out = new Writer(4096);
  writeConfig(out, config);
  const encoded = out.take();
  stateStore.put(CONFIG_KEY, encoded);
  return encoded;
}

/**
 * Holds the latest config that this store has seen. It is persisted in the state store, so that the store can
 * restart and serve data while the controller is unreachable.
 */
export class ConfigHolder {
  readonly #stateStore: StateStore;
  readonly #failed: (cause: Error) => void;
  readonly #listeners: ((change: ConfigChange) => void)[] = [];
  #config: ClusterConfig = EMPTY_CONFIG;
  #encoded: Uint8Array = new Uint8Array(0);
  #durableNumber = 0;

  /** `failed` is called when a state commit fails, and must end the process. */
  constructor(stateStore: StateStore, failed: (cause: Error) => void) {
    this.#stateStore = stateStore;
    this.#failed = failed;
  }

  /** Called once before anything is opened. */
  load(): void {
    const stored = this.#readStored();
    if (stored === undefined) return;
    this.#encoded = stored.slice();
    this.#config = readConfig(this.#encoded);
    this.#durableNumber = this.#config.number;
  }

  /**
   * Reads the stored config. The store cannot continue without it: it would accept a config that is older than its
   * replicas.
   */
  #readStored(): Uint8Array | undefined {
    try {
      return this.#stateStore.get(CONFIG_KEY);
    } catch (cause) {
      if (!(cause instanceof CorruptionError)) throw cause;
      throw new CorruptionError(
        `the stored cluster config is corrupt (${cause.message}). Check the disk, and run flotilla inspect state DIR. ${REBUILD_ADVICE}`,
        cause.details,
        { cause },
      );
    }
  }

  get config(): ClusterConfig {
    return this.#config;
  }

  /** The encoding of {@link config}; empty until the first config arrives. */
  get encoded(): Uint8Array {
    return this.#encoded;
  }

  /** The number of the latest durable config. A restart does not return to an earlier one. */
  get durableNumber(): number {
    return this.#durableNumber;
  }

  onChange(listener: (change: ConfigChange) => void): void {
    this.#listeners.push(listener);
  }

  /** Adopts the config if it is newer than the current one. */
  offer(config: ClusterConfig, isFromPeer = false): void {
    if (config.number <= this.#config.number) return;
    const former = this.#config;
    this.#config = config;
    // Write the config before any replica that depends on it becomes durable. Commit explicitly, because on
    // an idle store the open transaction would otherwise block the deletion of discarded state.
    this.#encoded = saveConfig(this.#stateStore, config);
    this.#stateStore.commit((failure) => {
      if (failure !== undefined) this.#failed(failure);
      else this.#durableNumber = Math.max(this.#durableNumber, config.number);
    });
    const change = {
      config,
      encoded: this.#encoded,
      from: former.number,
      delta: deltaOf(former, config),
      isFromPeer,
    };
    for (const listener of this.#listeners) listener(change);
  }

  /** Applies a delta. Returns false if it is newer but has a different base, so the full config is needed. */
  offerDelta(bytes: Uint8Array): boolean {
    const delta = readConfigDelta(bytes);
    if (delta.number <= this.#config.number) return true;
    const config = applyConfigDelta(this.#config, delta);
    if (config === undefined) return false;
    this.offer(config, true);
    return true;
  }

  offerEncoded(encoded: Uint8Array): void {
    this.offer(readConfig(encoded), true);
  }
}
