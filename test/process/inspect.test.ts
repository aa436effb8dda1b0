import { createHash } from 'node:crypto';
import { cpSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Cluster } from './harness/cluster.ts';
import { removeDirectories, temporaryDirectory } from './harness/resources.ts';
import { endAll, flotilla } from './harness/running.ts';

// `flotilla inspect` on the data directory of a stopped store, both intact and corrupt.

const KEY = 'secret-key';
/** A key in the middle of a group. */
const LOST = `${KEY}/271`;
let stopped: string;

beforeAll(async () => {
  const cluster = await Cluster.start();
  const directory = join(cluster.directory, 's1');
  const lines = Array.from({ length: 2_000 }, (_, at) =>
    JSON.stringify({ key: `${KEY}/${at}`, value: 'secret-value' }),
  );
  expect((await cluster.run(['load', '-'], { input: lines.join('\n') })).code).toBe(0);
  expect((await cluster.run(['del', `${KEY}/7`])).code).toBe(0);

  const busy = await flotilla(['inspect', 'log', directory]);
  expect(busy.code).toBe(1);
  expect(busy.err).toMatch(/already in use by pid \d+\. .*: stop the store first/);
  await cluster.stop();
  stopped = directory;
});

afterAll(async () => {
  await endAll();
  removeDirectories();
});

function fingerprint(directory: string): unknown[] {
  const names = readdirSync(directory, { recursive: true, encoding: 'utf8' }).sort();
  return names.map((name) => {
    const path = join(directory, name);
    const { size, mtimeMs } = statSync(path);
    const isFile = statSync(path).isFile();
    return [name, size, mtimeMs, isFile ? createHash('sha256').update(readFileSync(path)).digest('hex') : ''];
  });
}

async function inspect(
  ...args: readonly string[]
): Promise<{ code: number | undefined; values: readonly Record<string, unknown>[] }> {
  const { code, out } = await flotilla(['inspect', ...args, '--json']);
  return { code, values: out.split('\n').map((line) => JSON.parse(line)) };
}

const PAGE_BYTES = 4096;
/** Offset of the page type. Branch pages repeat some keys of their leaf pages. */
const PAGE_KIND_OFFSET = 18;
const Page = { branch: 1, leaf: 2 } as const;

/** Copies the directory and overwrites the state pages of this kind that contain the text. */
function corruptCopy(kind: number, text: string, corrupt: (page: Buffer) => void): string {
  const copy = join(temporaryDirectory(), 's1');
  cpSync(stopped, copy, { recursive: true });
  const path = join(copy, 'state', 'data.mdb');
  const bytes = readFileSync(path);
  // Skip the two LMDB meta pages.
  for (let at = 2 * PAGE_BYTES; at < bytes.length; at += PAGE_BYTES) {
    const page = bytes.subarray(at, at + PAGE_BYTES);
    if (page.readUInt16LE(PAGE_KIND_OFFSET) === kind && page.includes(text)) corrupt(page);
  }
  writeFileSync(path, bytes);
  return copy;
}

test('inspect log shows terms, commands and entries but no user data', async () => {
  const before = fingerprint(stopped);
  const { code, values } = await inspect('log', stopped);
  const [head, controller, ...groups] = values;
  expect(code).toBe(0);
  expect(head).toMatchObject({ store: { storeId: 's1' }, damage: [] });
  expect(controller).toMatchObject({ gid: 0, damage: [], commands: { found: 1, join: 1 } });
  expect(groups.map(({ gid }) => gid)).toEqual([1, 2]);
  const puts = groups.map(({ commands }) => (commands as Record<string, number>).put ?? 0);
  expect(puts.reduce((sum, count) => sum + count, 0)).toBe(2_000);

  const text = await flotilla(['inspect', 'log', stopped, '1']);
  expect(text.out).toMatch(/^group 1, incarnation \d+$/m);
  expect(text.out).toContain('all checksums match, and no entries are missing');
  expect(text.out).toMatch(/^ +1 +\d+ +0 {2}beginTerm$/m);
  expect(text.out).not.toContain('secret');
  const keys = await flotilla(['inspect', 'log', stopped, '1', '--keys']);
  expect(keys.out).toContain(`put ${KEY}/`);
  expect(keys.out).not.toContain('secret-value');

  const page = await inspect('log', stopped, '1', '--from', '3', '--limit', '2');
  expect(page.values.slice(2).map(({ index }) => index)).toEqual([3, 4]);
  expect(fingerprint(stopped)).toEqual(before);
});

test('inspect state shows shards and records and finds no corruption in an intact store', async () => {
  const before = fingerprint(stopped);
  const { code, values } = await inspect('state', stopped);
  expect(code).toBe(0);
  const [, controller, ...groups] = values;
  expect(controller).toMatchObject({ gid: 0, damage: [], configNumber: expect.any(Number) });
  expect(groups).toMatchObject([
    { gid: 1, damage: [] },
    { gid: 2, damage: [] },
  ]);
  const shards = groups.flatMap((group) => group.shards as { state: string; records: number }[]);
  expect(new Set(shards.map(({ state }) => state))).toEqual(new Set(['serving']));
  expect(shards.reduce((sum, { records }) => sum + records, 0)).toBe(1_999);
  expect((await flotilla(['inspect', 'state', stopped])).out).not.toContain('secret');
  expect(fingerprint(stopped)).toEqual(before);
});

test('inspect shows the readable parts of a corrupt directory, reports the corruption and exits 2', async () => {
  const changed = corruptCopy(Page.leaf, LOST, (page) => {
    // The value follows its key.
    for (let at = page.indexOf(LOST); at >= 0; at = page.indexOf(LOST, at + 1))
      page.writeUInt8(page.readUInt8(at + LOST.length + 1) ^ 0xff, at + LOST.length + 1);
  });
  const before = fingerprint(changed);
  const found = await flotilla(['inspect', 'state', changed]);
  expect(found.code).toBe(2);
  expect(found.out).toMatch(/^ {2}DAMAGED: records or sessions were lost; .*: \d+/m);
  expect(found.out).toMatch(/^ {2}DAMAGED: values that are unreadable or fail their checksum: \d+$/m);
  expect(found.out.match(/ serving /g)).toHaveLength(64);
  expect(found.out).not.toContain('secret');
  expect((await flotilla(['inspect', 'log', changed])).code).toBe(0);
  expect(fingerprint(changed)).toEqual(before);
  const severed = await flotilla([
    'inspect',
    'state',
    corruptCopy(Page.branch, KEY, (page) => page.fill(0xa5)),
  ]);
  expect(severed.code).toBe(2);
  // LMDB does not validate pages, so it may also crash on this one.
  expect(severed.err).toMatch(/error: .*(its pages are corrupt|corrupt state pages stopped the inspection)/);
  // LMDB aborts the process when it reads a zeroed page.
  const zeroed = await flotilla(['inspect', 'state', corruptCopy(Page.leaf, LOST, (page) => page.fill(0))]);
  expect(zeroed.code).toBe(2);
  expect(zeroed.out).toMatch(/^controller group/m);
  expect(zeroed.err).toMatch(/error: .*corrupt state pages stopped the inspection/);
});

test('inspect reports an unknown group and exits 1', async () => {
  for (const what of ['log', 'state']) {
    const { code, err } = await flotilla(['inspect', what, stopped, '9']);
    const why = 'error: the store has no data for group 9: omit the group ID to see all groups';
    expect([code, err]).toEqual([1, why]);
  }
});

test('a folder without a store is refused and stays empty', async () => {
  const folder = temporaryDirectory();
  const { code, err } = await flotilla(['inspect', 'state', folder]);
  expect([code, err]).toEqual([1, expect.stringContaining('is not a data directory')]);
  expect(readdirSync(folder)).toEqual([]);
  const nothing = await flotilla(['inspect', 'disk', folder]);
  expect(nothing.err).toBe('error: cannot inspect "disk": use inspect log or inspect state');
});
