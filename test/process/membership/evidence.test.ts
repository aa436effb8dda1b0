// @module-tag release
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Signer } from '@flotilla/ports';
import { startStore } from '@flotilla/server';
import { loadConfig } from '@flotilla/server/config';
import { nodeSigning, PeerMesh } from '@flotilla/transport';
import { signBatch } from '@flotilla/wire';
import { afterAll, expect, onTestFinished, test, vi } from 'vitest';
import { Cluster } from '../../support/process/cluster.ts';
import { call } from '../../support/process/in-process.ts';
import { freePorts, removeDirectories, temporaryDirectory } from '../../support/process/resources.ts';
import { endAll } from '../../support/process/running.ts';
import { rewriteBatches } from '../../support/store/tampering.ts';

const POLL = { timeout: 60_000, interval: 200 };

afterAll(async () => {
  await endAll();
  removeDirectories();
});

/** Runs a store in the test's process, where it can be made to sign a second version of each chain. */
async function startTamperedStore(seeds: readonly string[]): Promise<() => void> {
  const signers = vi.spyOn(nodeSigning, 'signer');
  const starts = vi.spyOn(PeerMesh.prototype, 'start');
  const flags = {
    id: 's4',
    data: temporaryDirectory(),
    listen: `127.0.0.1:${await freePorts(1)}`,
    join: seeds.join(','),
  };
  const { config } = loadConfig({ flags, environment: {}, file: undefined });
  const store = await startStore(config, {
    log: { log: () => {} },
    onFatal: (reason) => expect.unreachable(reason),
  });
  onTestFinished(() => store.stopNow());
  return () =>
    rewriteBatches(starts.mock.contexts[0] as PeerMesh, (batch) => {
      const others = batch.statements.map((each) =>
        each.kind === 'applied' ? { ...each, chain: new Uint8Array(32) } : each,
      );
      const signer = signers.mock.results[0]?.value as Signer;
      return batch.storeId === 's4' ? [batch.bytes, signBatch(signer, batch, others)] : [batch.bytes];
    });
}

test('a proof against a tampered store is exported and verified offline, and the store is replaced', async () => {
  const cluster = await Cluster.start({ args: ['--groups', '1', '--shards', '4'] });
  const list = async () =>
    (await cluster.json(['evidence', 'list']))[0] as {
      keys: { storeId: string; fingerprint: string }[];
      proofs: { id: string; storeId: string }[];
    };
  const storesOfGroup = async (): Promise<string> => {
    const [config] = (await cluster.json(['config'])) as { groups: { replicas: { storeId: string }[] }[] }[];
    return JSON.stringify(config?.groups[0]?.replicas);
  };
  expect((await cluster.run(['evidence', 'list'])).out).toContain('evidence is off');
  const tamper = await startTamperedStore(cluster.endpoints);
  await cluster.json(['policy', '--evidence', 'on']);
  await expect.poll(async () => (await list()).keys, POLL).toHaveLength(4);
  await cluster.json(['replace', '1', '--from', 's3', '--to', 's4']);
  await expect.poll(storesOfGroup, POLL).toContain('s4');
  expect(await list()).toMatchObject({ proofs: [], suspicions: [] });

  tamper();
  await cluster.json(['put', 'key', 'value']);
  await expect.poll(async () => (await list()).proofs, POLL).toMatchObject([{ storeId: 's4' }]);
  await expect.poll(storesOfGroup, POLL).not.toContain('s4');
  expect((await cluster.run(['doctor'])).out).toContain('store s4 has misbehaved');
  const { keys, proofs } = await list();
  const id = proofs[0]?.id ?? '';
  expect((await cluster.run(['evidence', 'list'])).out).toContain(id);
  expect(await cluster.run(['evidence', 'export', 'none'])).toMatchObject({
    out: '',
    err: expect.stringContaining('evidence list'),
  });
  const file = join(temporaryDirectory(), 'proof.txt');
  writeFileSync(file, (await cluster.run(['evidence', 'export', id])).bytes);
  await cluster.stop();

  const { fingerprint } = keys.find(({ storeId }) => storeId === 's4') ?? {};
  expect(await call(['evidence', 'verify', file])).toMatchObject({
    code: 0,
    out: expect.stringContaining(`${fingerprint}`),
  });
  const verified = JSON.parse((await call(['evidence', 'verify', file, '--json'])).out);
  expect(verified).toMatchObject({ isValid: true, id, storeId: 's4', fingerprint });
  const text = readFileSync(file, 'utf8');
  for (const encoding of ['utf8', 'utf16le'] as const) {
    writeFileSync(file, `\ufeff${text.trim()} \r\n\r\n`, encoding);
    expect(await call(['evidence', 'verify', file])).toMatchObject({
      code: 0,
      out: expect.stringContaining(`proof ${id} is valid`),
    });
  }
  for (const at of [0, 300, text.length - 2, text.length - 1]) {
    writeFileSync(file, text.slice(0, at) + (text[at] === '0' ? '1' : '0') + text.slice(at + 1));
    const { code, out, err } = await call(['evidence', 'verify', file]);
    expect([code === 0, out + err]).toEqual([false, expect.stringContaining('is not a valid proof')]);
  }
});
