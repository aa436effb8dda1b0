import { type Reader, startsWithBytes, utf8Encode, type Writer } from '@flotilla/base';

export const tierLimits = {
  rules: 64,
  prefixBytes: 256,
  destinationBytes: 1_024,
  /** A smaller value stays local, because its stub would save too little. Part of the entry format. */
  valueBytesMin: 256,
  /** The values that one entry may name. Part of the entry format. */
  entryValues: 1_024,
} as const;

/** The tiering rule for a prefix. Of the rules that match a key, the one with the longest prefix applies. */
export type TierRule = {
  readonly prefix: string;
  /** The minimum time since a record's last write. Undefined keeps the values local, and recalls those that are cold. */
  readonly afterMs: number | undefined;
};

/** The result of the last complete collection. */
export type CollectionRecord = {
  /** The `run` of the config at which it began. */
  readonly run: number;
  /** The log time at which it began. */
  readonly timeMs: number;
  /** What the destination held afterwards. */
  readonly objects: number;
  readonly objectBytes: number;
  /** The part of `objectBytes` to which no stub refers. */
  readonly unreferencedBytes: number;
};

/** The tiering settings of a cluster, since format 3. Clients receive it, so it must not contain secrets. */
export interface TieringConfig {
  readonly destination: string;
  /** The ID of the cluster that initialized tiering. It names the directory of all objects, also after a recovery. */
  readonly owner: string;
  /** The ID of the recovered cluster that last took over the destination. */
  readonly takenOverBy?: string;
  /** Ascending by prefix. */
  readonly rules: readonly TierRule[];
  /** The number of the config that last asked for a pass, or 0. */
  readonly run: number;
  readonly collection: CollectionRecord | undefined;
}

export function writeTiering(out: Writer, tiering: TieringConfig): void {
  const { rules, collection } = tiering;
  out.text(tiering.destination);
  out.text(tiering.owner);
  out.text(tiering.takenOverBy ?? '');
  out.u32(rules.length);
  for (const { prefix, afterMs } of rules) {
    out.text(prefix);
    out.bool(afterMs !== undefined);
    if (afterMs !== undefined) out.u53(afterMs);
  }
  out.u53(tiering.run);
  out.bool(collection !== undefined);
  if (collection === undefined) return;
  const { run, timeMs, objects, objectBytes, unreferencedBytes } = collection;
  for (const number of [run, timeMs, objects, objectBytes, unreferencedBytes]) out.u53(number);
}

export function readTiering(from: Reader): TieringConfig {
  const destination = from.text(tierLimits.destinationBytes);
  const owner = from.text(256);
  const takenOverBy = from.text(256);
  return {
    destination,
    owner,
    ...(takenOverBy === '' ? {} : { takenOverBy }),
    rules: Array.from({ length: from.count(tierLimits.rules, 2) }, () => ({
      prefix: from.text(tierLimits.prefixBytes),
      afterMs: from.bool() ? from.u53() : undefined,
    })),
    run: from.u53(),
    collection: from.bool()
      ? {
          run: from.u53(),
          timeMs: from.u53(),
          objects: from.u53(),
          objectBytes: from.u53(),
          unreferencedBytes: from.u53(),
        }
      : undefined,
  };
}

/** Returns a function that finds the rule of a key. */
export function tierRuleFinder(rules: readonly TierRule[]): (key: Uint8Array) => TierRule | undefined {
  const longestFirst = rules
    .map((rule) => ({ rule, prefix: utf8Encode(rule.prefix) }))
    .sort((left, right) => right.prefix.length - left.prefix.length);
  return (key) => longestFirst.find(({ prefix }) => startsWithBytes(key, prefix))?.rule;
}

/** An object's ID is its deadline u64, big-endian, and eight random bytes. In memory and in names it is hexadecimal. */
export const OBJECT_ID_BYTES = 16;

/** Returns a new object ID. No entry can add a reference to the object once a shard's log time has reached `deadline`. */
export function makeObjectId(deadline: number, random: { u32(): number }): string {
  const unique = Uint8Array.from({ length: 8 }, () => random.u32());
  return Math.floor(deadline).toString(16).padStart(16, '0') + unique.toHex();
}

export function isObjectId(name: string): boolean {
  return /^[0-9a-f]{32}$/.test(name);
}

export function objectDeadline(object: string): number {
  return Number.parseInt(object.slice(0, 16), 16);
}

/** Returns the prefix that precedes the ID in an object's name. */
export function objectPrefix({ owner }: Pick<TieringConfig, 'owner'>): string {
  return `${owner}/values/`;
}

/** `tier init` tests a destination with objects under this prefix. */
export function probePrefix(clusterId: string): string {
  return `${clusterId}/probes/`;
}

export function isProbeName(name: string): boolean {
  return name.startsWith(probePrefix(name.slice(0, name.indexOf('/'))));
}
