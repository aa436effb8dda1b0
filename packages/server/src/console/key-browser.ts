import { EMPTY_BYTES, FlotillaError } from '@flotilla/base';
import {
  type ClientPorts,
  connectOver,
  type Db,
  InvalidArgumentError,
  type KeyInfo,
  PermissionDeniedError,
} from '@flotilla/client';
import type { Credential } from '@flotilla/ports';
import type { StoreNode } from '@flotilla/store';
import { MemoryNetworkHub } from '@flotilla/transport';
import type { BrowsedKey, BrowsedPage, BrowsedRecord, UsageTable, ValuePreview } from '@flotilla/wire';
import { shardMapOf } from '@flotilla/wire/internal/shard-map';
import { HttpError } from '../http-error.ts';
import { type KeyQuery, listKeys } from './key-listing.ts';
import { readableKeys } from './readable-keys.ts';
import { type UsageQuery, type UsageTableName, usageTables } from './usage-tables.ts';

/** A page reads no larger values. */
const PREVIEWED_BYTES_MAX = 4_096;
const PREVIEW_BYTES = 128;
const REQUESTS_MAX = 8;
const TIMEOUT_MS = 5_000;

export interface KeyCaller {
  readonly credential: Credential;
  readonly remoteAddress: string;
}

/**
 * Reads keys for the console. Each request is an ordinary client with the caller's credential and address, so the
 * stores check and audit it like any other. The client connects in memory to this store, which relays it to the others.
 */
export class KeyBrowser {
  readonly #node: Pick<StoreNode, 'acceptClient' | 'accessOf' | 'config'>;
  /** The advertised address of this store, which errors name. */
  readonly #address: string;
  readonly #ports: Omit<ClientPorts, 'network'>;
  /** For each open request, a function that cuts it off from the store. */
  readonly #open = new Set<() => void>();

  constructor(
    node: Pick<StoreNode, 'acceptClient' | 'accessOf' | 'config'>,
    address: string,
    ports: Omit<ClientPorts, 'network'>,
  ) {
    this.#node = node;
    this.#address = address;
    this.#ports = ports;
  }

  /** Returns the prefixes that the caller may read, in hexadecimal and sorted. None contains another. */
  prefixes(caller: KeyCaller): readonly string[] {
    const outermost: string[] = [];
    for (const prefix of this.#node
      .accessOf(caller)
      .rights.read.prefixes.map((bytes) => bytes.toHex())
      .sort()) {
      const last = outermost.at(-1);
      if (last === undefined || !prefix.startsWith(last)) outermost.push(prefix);
    }
    return outermost;
  }

  page(caller: KeyCaller, query: KeyQuery): Promise<BrowsedPage> {
    return this.#asClient(caller, async (db) => {
      // A scan's own timeout applies to each of its reads, and expired records can require many.
      const signal = AbortSignal.timeout(2 * TIMEOUT_MS);
      const source = readableKeys(db, this.#node.accessOf(caller).rights.read);
      const { keys, folders, hasMore } = await listKeys(source, query, this.#ports.clock, signal);
      const described = keys.map(async (info) => ({
        ...this.#describe(info, info.ttl),
        preview: await previewOf(db, info.keyBytes, signal),
      }));
      return { keys: await Promise.all(described), folders: folders.map((bytes) => bytes.toHex()), hasMore };
    });
  }

  record(caller: KeyCaller, key: Uint8Array = EMPTY_BYTES): Promise<BrowsedRecord> {
    return this.#asClient(caller, async (db) => {
      const record = await db.get(key);
      const ttl = record && (await db.ttl(key));
      if (record === undefined || ttl === undefined) throw new HttpError(404, 'the key does not exist');
      const value = Buffer.from(record.value).toString('base64');
      return { ...this.#describe(record, ttl), createVersion: record.createVersion, value };
    });
  }

  usage(caller: KeyCaller, table: UsageTableName, query: UsageQuery): Promise<UsageTable> {
    return this.#asClient(caller, (db) => usageTables[table](db, query, this.#ports.clock));
  }

  /** Delivers no further requests to the store. */
  stop(): void {
    for (const disconnect of this.#open) disconnect();
  }

  #describe({ keyBytes, version }: KeyInfo, ttl = Number.POSITIVE_INFINITY): BrowsedKey {
    const { config } = this.#node;
    const { shard } = shardMapOf(config).locate(keyBytes, this.#ports.hasher);
    const ttlMs = Number.isFinite(ttl) ? ttl : null;
    return { key: keyBytes.toHex(), version, ttlMs, shard, gid: config.shards[shard]?.owner ?? 0 };
  }

  async #asClient<T>({ credential, remoteAddress }: KeyCaller, read: (db: Db) => Promise<T>): Promise<T> {
    if (this.#open.size >= REQUESTS_MAX)
      throw new HttpError(429, `the store is already serving ${REQUESTS_MAX} key requests: try again`);
    const hub = new MemoryNetworkHub({ timers: this.#ports.timers });
    hub.credentials.set(remoteAddress, credential);
    // A node without a listener refuses at once, so the client asks for a relay without waiting.
    for (const { address } of this.#node.config.stores) hub.network(address);
    const own = hub.network(this.#address);
    own.listen(
      this.#address,
      (socket) => this.#node.acceptClient(socket),
      () => {},
    );
    const disconnect = (): void => own.stop();
    this.#open.add(disconnect);
    try {
      await using db = await connectOver(
        { ...this.#ports, network: hub.network(remoteAddress) },
        { endpoints: [this.#address], timeoutMs: TIMEOUT_MS, connectTimeoutMs: TIMEOUT_MS },
      );
      return await read(db);
    } catch (error) {
      if (!(error instanceof FlotillaError)) throw error;
      throw new HttpError(statusOf(error), error.message);
    } finally {
      this.#open.delete(disconnect);
    }
  }
}

/** Returns undefined if the key has been deleted since the scan. */
async function previewOf(db: Db, key: Uint8Array, signal: AbortSignal): Promise<ValuePreview | undefined> {
  const size = await db.valueSize(key, { signal });
  if (size === undefined) return undefined;
  if (size > PREVIEWED_BYTES_MAX) return { size };
  const record = await db.peek(key, { signal });
  if (record === undefined) return undefined;
  if (record.value === undefined) return { size: record.size, isCold: true };
  return { size: record.value.length, start: record.value.subarray(0, PREVIEW_BYTES).toHex() };
}

function statusOf(error: FlotillaError): number {
  if (error instanceof PermissionDeniedError) return 403;
  return error instanceof InvalidArgumentError ? 400 : 503;
}
