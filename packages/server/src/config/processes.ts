import { availableParallelism } from 'node:os';
import { resolve } from 'node:path';
import { isStoreId, UsageError } from '@flotilla/base';
import { defaultMemoryBytes, MEMORY_BYTES_MIN } from './memory.ts';
import { PROCESSES_MAX, processDirectory, processFile, processId } from './process-names.ts';
import type { StoreConfig } from './settings.ts';
import { addressText, parseAddress, sizeText } from './texts.ts';

/** Derives the settings of several stores from those of their machine (docs/internals/placement.md). */

/** What `auto` allows for each store, which serves on one thread and merges on another. */
const AUTO = { cores: 2, bytes: 2 ** 30 };
const PORT_MAX = 65_535;

/** The settings that the supervisor sets for a store, in flag syntax. */
export interface ProcessSettings {
  readonly id: string;
  readonly listen: string;
  readonly advertise: string | undefined;
  readonly data: string;
  readonly join: string;
  readonly node: string;
  readonly memory: string;
  readonly tlsCert: string | undefined;
  readonly tlsKey: string | undefined;
  readonly tlsCa: string | undefined;
}

function totalBytes({ memory }: StoreConfig, count: number): number {
  return memory ?? defaultMemoryBytes({ stores: count });
}

export function processCount(config: StoreConfig, cores: number = availableParallelism()): number {
  if (config.processes !== 'auto') return config.processes ?? 1;
  let count = Math.min(PROCESSES_MAX, Math.floor(cores / AUTO.cores));
  while (count > 1 && totalBytes(config, count) < count * AUTO.bytes) count--;
  return Math.max(1, count);
}

/** Throws a {@link UsageError} if the settings do not allow this many stores. */
export function planProcesses(config: StoreConfig, count: number): ProcessSettings[] {
  const { id, listen, advertise, tlsCert, tlsKey, tlsCa } = config;
  const numbers = Array.from({ length: count }, (_, at) => at + 1);
  const problem = problemOf(config, numbers);
  if (problem !== undefined) throw new UsageError(`cannot run ${count} processes: ${problem}`);
  const shared = {
    // An empty store can then join through its own machine, even if no other address is configured.
    join: [
      ...new Set([...config.join, ...numbers.map((number) => addressOf(advertise ?? listen, number))]),
    ].join(),
    node: config.node ?? `node-${id}`,
    memory: sizeText(Math.floor(totalBytes(config, count) / count)),
    tlsCa,
  };
  return numbers.map((number) => ({
    ...shared,
    id: processId(id, number),
    listen: addressOf(listen, number),
    advertise: advertise && addressOf(advertise, number),
    data: processDirectory(resolve(config.data), number),
    tlsCert: tlsCert && processFile(tlsCert, number),
    tlsKey: tlsKey && processFile(tlsKey, number),
  }));
}

function addressOf(first: string, number: number): string {
  const { host, port } = parseAddress(first);
  return addressText({ host, port: port + number - 1 });
}

function problemOf(config: StoreConfig, numbers: readonly number[]): string | undefined {
  const { id, listen, advertise = listen, memory, bootstrap } = config;
  const count = numbers.length;
  if (!isStoreId(processId(id, count)))
    return `the ID ${processId(id, count)} is too long. Use a shorter --id`;
  const highest = PORT_MAX - count + 1;
  for (const [name, address] of Object.entries({ listen, advertise })) {
    const { port } = parseAddress(address);
    if (port === 0 || port > highest)
      return `they need consecutive ports. Give --${name} a port from 1 to ${highest}`;
  }
  if (memory !== undefined && memory < count * MEMORY_BYTES_MIN)
    return `they share --memory ${sizeText(memory)}. Use at least ${sizeText(count * MEMORY_BYTES_MIN)}`;
  const founders = numbers.map((number) => processId(id, number)).filter((each) => bootstrap.includes(each));
  return founders.length > 1
    ? `--bootstrap names ${founders.join(', ')}, which would fail together. Name one store of each machine`
    : undefined;
}
