import { createHash, generateKeyPairSync } from 'node:crypto';
import { brotliCompressSync, constants } from 'node:zlib';
import { compareBytes, must, Prng, Reader, utf8Decode, utf8Encode, Writer, Xxh64 } from '@flotilla/base';
import {
  type BackupRecord,
  type BackupSystemItem,
  limits,
  RecordDigest,
  type ShardMark,
} from '@flotilla/wire';
import { describe, expect, test } from 'vitest';
import { BACKUP_INCREMENTS_MAX } from './chain.ts';
import { type BackupCluster, createBackup } from './create-backup.ts';
import { type ManifestContents, readManifest, writeManifest } from './manifest.ts';
import { openBackup } from './open-backup.ts';
import type { BackupCut, BackupStore } from './ports.ts';

class MemoryStore implements BackupStore {
  readonly files = new Map<string, Uint8Array>();

  async write(name: string, data: AsyncIterable<Uint8Array>): Promise<void> {
    const file = new Writer();
    for await (const chunk of data) file.raw(chunk);
    this.files.set(name, file.finish());
  }

  async *read(name: string): AsyncGenerator<Uint8Array> {
    const file = this.files.get(name);
    if (file === undefined) throw Object.assign(new Error('absent'), { code: 'ENOENT' });
    // The first chunk ends within the length of a block.
    yield file.subarray(0, 3);
    for (let at = 3; at < file.length; at += 50_000) yield file.subarray(at, at + 50_000);
  }
}

const SHARDS = 3;
const PAGE_RECORDS = 50;

class FakeCluster implements BackupCluster {
  readonly hasher = new Xxh64();
  readonly calls: string[] = [];
  readonly systemItems: BackupSystemItem[] = [];
  readonly #records = new Map<number, BackupRecord & { value: Uint8Array }>();
  clusterId = 'cluster-1';
  revision = 0;
  moving = new Set<number>();
  /** Changes what the cut serves. */
  serve = (records: BackupRecord[]): BackupRecord[] => records;

  put(id: number, value: Uint8Array, expiresAt = 0): void {
    const version = ++this.revision;
    const createVersion = this.#records.get(id)?.createVersion ?? version;
    const key = utf8Encode(`user:${createHash('md5').update(String(id)).digest('hex')}`);
    this.#records.set(id, { key, version, createVersion, expiresAt, value });
  }

  delete(id: number): void {
    this.revision++;
    this.#records.delete(id);
  }

  contents(): (BackupRecord & { value: Uint8Array })[][] {
    return Array.from({ length: SHARDS }, (_, shard) =>
      [...this.#records]
        .flatMap(([id, record]) => (id % SHARDS === shard ? [record] : []))
        .sort((left, right) => compareBytes(left.key, right.key)),
    );
  }

  authPolicy = async () => undefined;
  prefixPlacements = async () => [];

  async shardCount(): Promise<number> {
    return SHARDS;
  }

  async movingShards(): Promise<ReadonlySet<number>> {
    return this.moving;
  }

  async openCut(): Promise<BackupCut> {
    const { calls, serve, systemItems, revision } = this;
    const contents = this.contents();
    const shards = contents.map((records, shard): ShardMark => {
      const digest = new RecordDigest(this.hasher);
      for (const record of records) digest.add(record);
      const bytes = records.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
      return { shard, revision, time: 5000, recordDigest: digest.value(), records: records.length, bytes };
    });
    return {
      clusterId: this.clusterId,
      shardCount: SHARDS,
      attempt: 1,
      shards,
      async *pages(shard, valuesAbove) {
        calls.push(`read ${shard}`);
        const records = serve(
          must(contents[shard], 'shard').map((each) =>
            each.version > valuesAbove ? each : { ...each, value: undefined },
          ),
        );
        for (let at = 0; at < records.length; at += PAGE_RECORDS)
          yield { records: records.slice(at, at + PAGE_RECORDS), systemItems: [] };
        if (shard === 0) yield { records: [], systemItems };
      },
      ancestry: async () => ({ ancestors: [], since: 5001 }),
      release: async (shard) => void calls.push(`release ${shard}`),
      close: async (completed) => void calls.push(completed === undefined ? 'abandon' : 'complete'),
    };
  }
}

const random = new Prng(1);

function noise(length: number): Uint8Array {
  return new Uint8Array(length).map(() => random.below(256));
}

function setUp(records: number, valueBytes = 20): { cluster: FakeCluster; to: MemoryStore } {
  const cluster = new FakeCluster();
  for (let id = 0; id < records; id++) cluster.put(id, noise(valueBytes));
  return { cluster, to: new MemoryStore() };
}

/** A form that compares quickly. */
function textOf({ key, version, createVersion, expiresAt, value }: BackupRecord): string {
  const hash = createHash('md5').update(must(value, 'value')).digest('hex');
  return [utf8Decode(key), version, createVersion, expiresAt, hash].join(' ');
}

async function restored(store: BackupStore, id: string): Promise<string[][]> {
  const source = await openBackup(store, id);
  const read = async ({ shard }: ShardMark) =>
    (await Array.fromAsync(source.records(shard))).flat().map(textOf);
  return Promise.all(source.shards.map(read));
}

function expected(cluster: FakeCluster): string[][] {
  return cluster.contents().map((records) => records.map(textOf));
}

function failure(reason: string, text: string): object {
  return { code: 'FLOTILLA_BACKUP', reason, message: expect.stringContaining(text) };
}

describe('a backup', () => {
  test('holds empty shards, empty and largest values, expiry times and system items', async () => {
    const { cluster, to } = setUp(0);
    cluster.put(0, new Uint8Array());
    cluster.put(3, noise(limits.valueBytes), 9000);
    cluster.put(1, noise(1));
    cluster.systemItems.push({ type: 'intent', id: noise(24), revision: 2, payload: noise(100) });
    const { id, ...info } = await createBackup(cluster, { to });
    expect(info).toMatchObject({ clusterId: 'cluster-1', shardCount: SHARDS, records: 3 });
    expect(await restored(to, id)).toEqual(expected(cluster));
    const source = await openBackup(to, id);
    expect(await Array.fromAsync(source.systemItems(0))).toEqual(cluster.systemItems);
    expect(await Array.fromAsync(source.systemItems(1))).toEqual([]);
  });

  test('fails if the cluster has more shards than its cut', async () => {
    const { cluster, to } = setUp(3);
    cluster.shardCount = async () => 2 * SHARDS;
    await expect(createBackup(cluster, { to })).rejects.toThrow('the shard count doubled');
  });

  test('copies moving shards first, reports progress and writes the manifest last', async () => {
    const { cluster, to } = setUp(30);
    cluster.moving.add(2);
    const seen: number[] = [];
    const { id } = await createBackup(cluster, { to, onProgress: ({ records }) => seen.push(records) });
    expect([cluster.calls[0], cluster.calls.at(-1)]).toEqual(['read 2', 'complete']);
    expect(cluster.calls.filter((call) => call.startsWith('release'))).toHaveLength(SHARDS);
    expect([seen[0], seen.at(-1)]).toEqual([0, 30]);
    expect([...to.files.keys()].at(-1)).toBe(`${id}/manifest.json`);
  });

  test('fails if its files are removed while it runs', async () => {
    const { cluster, to } = setUp(300);
    const onProgress = (): void => {
      if ([...to.files.keys()].some((name) => name.endsWith('.records'))) to.files.clear();
    };
    const backup = createBackup(cluster, { to, onProgress });
    await expect(backup).rejects.toMatchObject(failure('storage', 'were removed while it ran'));
    expect([...to.files.keys()].filter((name) => name.endsWith('manifest.json'))).toEqual([]);
    expect(cluster.calls.at(-1)).toBe('abandon');
  });

  test.each(['abort', 'full disk', 'wrong records'])('leaves no manifest after: %s', async (fault) => {
    const { cluster, to } = setUp(30);
    const stop = new AbortController();
    cluster.serve = (records) => {
      if (fault === 'abort') stop.abort();
      if (fault === 'full disk') to.write = () => Promise.reject(new Error('no space left'));
      return fault === 'wrong records' ? records.map((record) => ({ ...record, expiresAt: 1 })) : records;
    };
    const error = {
      abort: { code: 'FLOTILLA_ABORTED' },
      'full disk': failure('storage', 'no space left'),
      'wrong records': failure('damaged', 'do not match its digest'),
    }[fault];
    await expect(createBackup(cluster, { to, signal: stop.signal })).rejects.toMatchObject(
      must(error, fault),
    );
    expect(cluster.calls.at(-1)).toBe('abandon');
    expect([...to.files.keys()].filter((name) => name.includes('manifest'))).toEqual([]);
  });
});

describe('an incremental backup', () => {
  test('restores each state of a chain of the greatest length, and no longer chain can be built', async () => {
    const { cluster, to } = setUp(60);
    let base: string | undefined;
    const states = new Map<string, string[][]>();
    for (let round = 0; round <= BACKUP_INCREMENTS_MAX; round++) {
      base = (await createBackup(cluster, { to, base })).id;
      if (round % 8 === 0) states.set(base, expected(cluster));
      for (let change = 0; change < 3; change++) {
        cluster.put(random.below(80), noise(20), random.below(2) * 7000);
        cluster.delete(random.below(80));
      }
    }
    for (const [id, state] of states) expect(await restored(to, id)).toEqual(state);
    await expect(createBackup(cluster, { to, base })).rejects.toMatchObject(failure('unusable-base', '32'));
  });

  test('is merged with a base of many blocks, after changes and deletions in each', async () => {
    const { cluster, to } = setUp(1200, 1024);
    const { id: base } = await createBackup(cluster, { to });
    for (let id = 0; id < 1300; id += 7) cluster.put(id, noise(10));
    for (let id = 0; id < 1200; id += 11) cluster.delete(id);
    const { id } = await createBackup(cluster, { to, base });
    expect(await restored(to, id)).toEqual(expected(cluster));
  });

  test('takes under 5 % of the full one after 1 % of 1 KiB values changed', async () => {
    const { cluster, to } = setUp(1000, 1024);
    const full = await createBackup(cluster, { to });
    for (let id = 0; id < 1000; id += 100) cluster.put(id, noise(1024));
    const next = await createBackup(cluster, { to, base: full.id });
    expect(next.fileBytes / full.fileBytes).toBeLessThan(0.05);
  });

  test.each(['is corrupt', 'has a write that the cluster lost'])('fails if its base %s', async (fault) => {
    const { cluster, to } = setUp(10);
    const { cluster: rewound } = setUp(10);
    cluster.put(0, noise(20));
    const { id: base } = await createBackup(cluster, { to });
    rewound.revision = 100;
    if (fault === 'is corrupt') to.files.delete(`${base}/shard-0001.records`);
    const backup = createBackup(fault === 'is corrupt' ? cluster : rewound, { to, base });
    await expect(backup).rejects.toMatchObject(failure('unusable-base', 'take a full backup'));
    expect([...to.files.keys()].filter((name) => name.includes('manifest'))).toHaveLength(1);
  });

  test('refuses a base of another cluster, ahead of the cluster, absent or pruned meanwhile', async () => {
    const { cluster, to } = setUp(10);
    const { id: base } = await createBackup(cluster, { to });
    const attempt = (change: Partial<FakeCluster>, id = base) =>
      expect(createBackup(Object.assign(setUp(10).cluster, change), { to, base: id })).rejects;
    await attempt({ clusterId: 'cluster-2' }).toMatchObject(failure('unusable-base', 'cluster-1'));
    await attempt({ revision: 9 }).toMatchObject(failure('unusable-base', 'lost'));
    await attempt({}, '../other').toMatchObject({ code: 'FLOTILLA_INVALID_ARGUMENT' });
    await attempt({}, `1${base.slice(1)}`).toMatchObject(failure('not-found', 'does not exist'));
    const serve = (records: BackupRecord[]): BackupRecord[] => {
      to.files.delete(`${base}/manifest.json`);
      return records;
    };
    await attempt({ serve }).toMatchObject(failure('not-found', base));
  });
});

describe('verification', () => {
  async function chain(): Promise<{ to: MemoryStore; base: string; id: string }> {
    const { cluster, to } = setUp(4, 4);
    const { id: base } = await createBackup(cluster, { to });
    cluster.put(0, noise(4));
    cluster.systemItems.push({ type: 'decision', id: noise(8), revision: 2, payload: noise(4) });
    return { to, base, id: (await createBackup(cluster, { to, base })).id };
  }

  /** Changes a manifest and gives it a valid checksum. */
  async function rewrite(to: MemoryStore, id: string, change: (backup: ManifestContents) => object) {
    const { sha256: _, ...backup } = await readManifest(to, id);
    await writeManifest(to, { ...backup, ...change(backup) });
  }

  test('finds every changed byte, and every shortened, extended or missing file of a chain', async () => {
    const { to, id } = await chain();
    const needed = [...to.files].filter(([name]) => !/(start|ancestry)\.json$/.test(name));
    expect(needed).toHaveLength(2 * (SHARDS + 1) + 1);
    for (const [name, file] of needed) {
      const flips = [...file].map((byte, at) => file.with(at, byte ^ 1));
      for (const variant of [...flips, file.subarray(0, -2), Uint8Array.of(...file, 0), undefined]) {
        if (variant === undefined) to.files.delete(name);
        else to.files.set(name, variant);
        await expect(openBackup(to, id)).rejects.toMatchObject({ code: 'FLOTILLA_BACKUP' });
      }
      to.files.set(name, file);
    }
    expect((await openBackup(to, id)).backupId).toBe(id);
  });

  test('finds a replaced base and records that differ from the digest', async () => {
    const { to, base, id } = await chain();
    await rewrite(to, base, ({ shards }) => ({
      shards: shards.map((entry) => ({ ...entry, mark: { ...entry.mark, recordDigest: { hi: 1, lo: 1 } } })),
    }));
    await expect(openBackup(to, base)).rejects.toMatchObject(failure('damaged', "the shard's digest"));
    await expect(openBackup(to, id)).rejects.toMatchObject(failure('damaged', 'a different backup'));
  });

  test.each([
    [{ base: undefined }, 'no base backup contains'],
    [{ base: { id: '../../secret', sha256: '0'.repeat(64) } }, 'not a valid manifest'],
    [{ shards: [] }, 'not a valid manifest'],
    [{ origins: [] }, 'not a valid manifest'],
    [{ origins: [{ parent: 0, rule: { kind: 'key', key: 'xy' } }] }, 'not a valid manifest'],
    [{ clusterId: '\x1b[2J' }, 'not a valid manifest'],
    [{ padding: 'x'.repeat(8 * 1024 * 1024) }, 'larger than'],
  ])('refuses a manifest with a valid checksum and invalid contents (%#)', async (change, text) => {
    const { to, id } = await chain();
    await rewrite(to, id, () => change);
    await expect(openBackup(to, id)).rejects.toMatchObject(failure('damaged', text));
  });

  test('refuses a block that expands beyond the limit', async () => {
    const { to, base } = await chain();
    const block = new Writer();
    const params = { [constants.BROTLI_PARAM_QUALITY]: 1 };
    block.bytes32(brotliCompressSync(new Uint8Array(2 * limits.clientFrameBytes), { params }));
    const file = block.take();
    const records = { bytes: file.length, sha256: createHash('sha256').update(file).digest('hex') };
    to.files.set(`${base}/shard-0000.records`, file);
    await rewrite(to, base, ({ shards }) => ({ shards: [{ ...shards[0], records }] }));
    await expect(openBackup(to, base)).rejects.toMatchObject(failure('damaged', 'cannot be decompressed'));
  });

  test('asks for an upgrade if the format is newer', async () => {
    const { to, id } = await chain();
    to.files.set(`${id}/manifest.json`, utf8Encode('{"format":4}'));
    await expect(openBackup(to, id)).rejects.toMatchObject(failure('newer-format', 'upgrade'));
  });
});

describe('signatures', () => {
  function keyPair(): { signKey: string; verifyKey: string } {
    const { privateKey, publicKey } = generateKeyPairSync('ml-dsa-65');
    return {
      signKey: privateKey.export({ type: 'pkcs8', format: 'pem' }).toString(),
      verifyKey: publicKey.export({ type: 'spki', format: 'pem' }).toString(),
    };
  }
  const { signKey, verifyKey } = keyPair();

  test('a signed chain is verified by its key and by no other', async () => {
    const { cluster, to } = setUp(10);
    const base = await createBackup(cluster, { to, signKey });
    const { id } = await createBackup(cluster, { to, signKey, base: base.id });
    expect((await openBackup(to, id, { verifyKey })).signature).toBe('verified');
    expect((await openBackup(to, id)).signature).toBe('unchecked');
    await expect(openBackup(to, id, { verifyKey: keyPair().verifyKey })).rejects.toMatchObject(
      failure('bad-signature', 'another key'),
    );
    await expect(openBackup(to, id, { verifykey: verifyKey } as never)).rejects.toThrow('"verifyKey"?');
  });

  test('a rewritten manifest is rejected, with or without its old signature, and cannot be a base', async () => {
    const { cluster, to } = setUp(10);
    const { id } = await createBackup(cluster, { to, signKey });
    const { sha256: _, signature = '', ...contents } = await readManifest(to, id);
    for (const sign of [() => signature, undefined]) {
      await writeManifest(to, { ...contents, time: 1 }, sign);
      await expect(openBackup(to, id, { verifyKey })).rejects.toMatchObject(failure('bad-signature', id));
      await expect(createBackup(cluster, { to, signKey, base: id })).rejects.toMatchObject(
        failure('unusable-base', 'not signed by this key'),
      );
    }
  });

  test('an unusable key fails before anything is written', async () => {
    const { cluster, to } = setUp(1);
    const classical = generateKeyPairSync('ed25519').privateKey.export({ type: 'pkcs8', format: 'pem' });
    for (const key of ['', verifyKey, classical])
      await expect(createBackup(cluster, { to, signKey: key })).rejects.toThrow('not an ML-DSA private key');
    expect(to.files.size).toBe(0);
  });
});

describe('the records of a prefix', () => {
  const read = async (store: BackupStore, id: string, prefix: string): Promise<string[]> => {
    const source = await openBackup(store, id, { deferChecks: true });
    return (await Array.fromAsync(source.records(0, [utf8Encode(prefix)]))).flat().map(textOf);
  };

  /** Gives shard 0 six blocks of one page each. */
  function withBlocks(): ReturnType<typeof setUp> {
    const { cluster, to } = setUp(0);
    for (let id = 0; id < 6 * PAGE_RECORDS; id++) cluster.put(id * SHARDS, noise(2_700));
    return { cluster, to };
  }

  test('are complete at the edges of blocks, also through a chain', async () => {
    const { cluster, to } = withBlocks();
    let base: string | undefined;
    for (let round = 0; round < 2; round++) {
      base = (await createBackup(cluster, { to, base })).id;
      const all = must(expected(cluster)[0], 'shard 0');
      const edges = [0, 49, 50, 149, 150, 250, -1].map((at) => all.at(at) ?? '');
      const prefixes = edges.flatMap((line) => [line.slice(0, 6), line.slice(0, line.indexOf(' '))]);
      for (const prefix of ['a', 'user:', 'z', ...prefixes])
        expect(await read(to, base, prefix)).toEqual(all.filter((line) => line.startsWith(prefix)));
      for (let id = 0; id < 120; id++) cluster.put(random.below(400) * SHARDS, noise(2_700));
      for (let id = 0; id < 20; id++) cluster.delete(random.below(400) * SHARDS);
    }
  });

  test('need only their own blocks decoded, but the checksum of the whole file', async () => {
    const { cluster, to } = withBlocks();
    const { id } = await createBackup(cluster, { to });
    const name = `${id}/shard-0000.records`;
    const file = must(to.files.get(name), name);
    const { length } = new Reader(file).bytes32(file.length);
    const cut = new Writer();
    // Cuts the first block short, and pads the file with a block that cannot be decoded either.
    cut.bytes32(file.subarray(4, 4 + length - 100));
    cut.raw(file.subarray(4 + length));
    cut.bytes32(new Uint8Array(96));
    to.files.set(name, cut.finish());
    await expect(read(to, id, 'user:0')).rejects.toMatchObject(failure('damaged', 'cannot be decompressed'));
    await expect(read(to, id, 'user:8')).rejects.toMatchObject(failure('damaged', 'checksum does not match'));
  });
});

test('a backup that the cluster could not record is complete, and is reported', async () => {
  const { cluster, to } = setUp(10);
  const error = new Error('no leader');
  const cut = await cluster.openCut();
  cluster.openCut = async () => ({ ...cut, close: () => Promise.reject(error) });
  const reports: unknown[] = [];
  const { id } = await createBackup(cluster, { to, onUnrecorded: (...report) => reports.push(report) });
  expect(reports).toEqual([[id, error]]);
});
