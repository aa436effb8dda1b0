import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beginRecovery, finishRecovery, prepareRecovery } from '@flotilla/server/recovery';
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from 'vitest';
import { withoutMarks } from '../../support/dump-marks.ts';
import { contentsOf } from '../../support/process/directory-contents.ts';
import { runStep, stepsOf } from '../../support/process/guide-steps.ts';
import { call } from '../../support/process/in-process.ts';
import { blockEndsWith, flipBitIn, tableFiles } from '../../support/process/on-disk.ts';
import { freePorts, removeDirectories, temporaryDirectory } from '../../support/process/resources.ts';
import { endAll, flotilla, Running } from '../../support/process/running.ts';
import { makeShellContext, type ShellContext } from '../../support/process/shell.ts';

const RECORDS = Array.from({ length: 100 }, (_, at) => `{"key":"k${100 + at}","value":"v${at}"}`);

let port: number;
/** The directories of four killed stores. The controller and group 1 are on s1 to s3. */
let killed: string;
let shell: ShellContext;

const address = (store: number): string => `127.0.0.1:${port + store - 1}`;
const data = (store: number): string => join(shell.cwd, 'data', `s${store}`);

function storeArgs(store: number, directory = data(store), listen = address(store)): string[] {
  return ['store', '--id', `s${store}`, '--listen', listen, '--data', directory, '--join', address(1)];
}

async function ask(args: readonly string[], input = ''): Promise<string> {
  const { code, out, err } = await call([...args, '--endpoints', address(1), '--timeout', '30s'], { input });
  expect([code, err]).toEqual([0, expect.anything()]);
  return out;
}

async function expectRecords(...stores: readonly number[]): Promise<void> {
  await Promise.all(stores.map((store) => new Running(storeArgs(store)).line(/ is ready/)));
  expect(withoutMarks(await ask(['dump', '']))).toBe(RECORDS.join('\n'));
}

async function expectRefusal(args: readonly string[], message: string): Promise<void> {
  expect(await call(['recover', ...args])).toMatchObject({ code: 1, err: expect.stringContaining(message) });
}

/** A stop can leave the latest writes only in the log. */
async function untilFlushed(text: string): Promise<void> {
  const isInTable = () =>
    tableFiles(data(1)).some((file) => blockEndsWith(readFileSync(file), text).length > 0);
  await expect.poll(isInTable, { timeout: 120_000, interval: 200 }).toBe(true);
}

function runbook() {
  const steps = stepsOf('operations/failures.md').map((step) => ({
    ...step,
    command: step.command
      .replace('s1 --lost s2,s3', '$&,s4')
      .replace(/127\.0\.0\.1:740(\d)/g, (_, store) => address(Number(store))),
  }));
  const exportAt = steps.findIndex(({ command }) => command.includes('intact.jsonl'));
  return { recovery: steps.slice(0, exportAt), export: steps.slice(exportAt) };
}

beforeAll(async () => {
  port = await freePorts(5);
  killed = temporaryDirectory();
  const stores = [1, 2, 3, 4].map((store) => {
    const bootstrap = store < 4 ? ['--bootstrap', 's1,s2,s3', '--shards', '8'] : [];
    return new Running([...storeArgs(store, join(killed, `s${store}`)), ...bootstrap]);
  });
  await Promise.all(stores.map((store) => store.line(/ is ready/)));
  await ask(['join', '1', '--stores', 's1,s2,s3', '--wait']);
  // As the leader, s1 has every acknowledged write.
  await ask(['transfer-leader', '1', 's1']);
  await ask(['load', '-'], RECORDS.join('\n'));
  await ask(['verify']);
  await Promise.all(stores.map((store) => store.stop('SIGKILL')));
});

beforeEach(() => {
  shell = makeShellContext([address(1)]);
  cpSync(killed, join(shell.cwd, 'data'), { recursive: true, filter: (path) => !path.endsWith('.sock') });
});

afterEach(endAll);
afterAll(removeDirectories);

test('the runbook recovers the records and three replicas, and a former member is fenced for good', async () => {
  const steps = runbook().recovery;
  const severalMachines = steps.splice(steps.findIndex(({ command }) => command.includes('--report ')));
  const accept = [data(1), '--accept-data-loss'];
  await expectRefusal(accept, 'nor --lost names s2, s3 and s4');
  // The stopped s4 could be recovered on its own machine.
  await expectRefusal([...accept, '--lost=s2,s3'], 'nor --lost names s4:');
  await expectRefusal([...accept, data(4), '--lost=s2,s3,s4'], 's4, which the plan does not fence');
  for (const step of steps) await runStep(step, shell);
  expect(withoutMarks(await ask(['dump', '']))).toBe(RECORDS.join('\n'));
  expect(
    withoutMarks(readFileSync(join(shell.cwd, 's1.jsonl'), 'utf8'))
      .trim()
      .split('\n')
      .sort(),
  ).toEqual(RECORDS);

  const former = storeArgs(3, data(3), address(5));
  const fenced = expect.stringContaining('its cluster was recovered without this data directory');
  expect(await flotilla(former)).toMatchObject({ code: 70, err: fenced });
  await ask(['put', 'k100', 'v0']);
  await endAll();
  expect(await flotilla(former)).toMatchObject({ code: 1, err: fenced });
  await expectRefusal([data(3), '--plan'], 'this store is fenced');
  await expectRefusal([data(1), data(2), '--plan'], 'name only the survivors of one cluster');

  for (const step of severalMachines) await runStep(step, shell);
  await expectRecords(1);
});

test('the runbook moves the intact records of a corrupt single replica to a new cluster', {
  tags: 'release',
}, async () => {
  rmSync(data(1), { recursive: true });
  // Each record fills a block.
  const lines = RECORDS.map((_, at) =>
    JSON.stringify({ key: `k${100 + at}`, value: `old-${at}-`.padEnd(5_000) }),
  );
  const store = new Running([...storeArgs(1), '--bootstrap', 's1', '--shards', '1']);
  await store.line(/ is ready/);
  await ask(['join', '1', '--stores', 's1', '--wait']);
  await ask(['load', '-'], lines.join('\n'));
  await untilFlushed('old-99-');
  await ask(['compact', 's1']);
  await ask(['put', 'k150', 'new-50-'.padEnd(5_000)]);
  await untilFlushed('new-50-');
  await store.stop('SIGTERM');
  for (const text of ['old-10-', 'new-50-', 'old-90-']) flipBitIn(data(1), text);
  const before = contentsOf(data(1));

  const { err } = await call(['dump', '--from-disk', data(1)]);
  expect(err).toContain('shard 0 may lack keys from "k110" to "k110"');
  expect(err).toContain('shard 0: omitted 1 record that may have been replaced or deleted');
  for (const step of runbook().export) await runStep(step, shell);
  expect(withoutMarks(await ask(['dump', '']))).toBe(
    lines.filter((_, at) => ![10, 50, 90].includes(at)).join('\n'),
  );
  expect(readFileSync(join(shell.cwd, 'stale.jsonl'), 'utf8')).toBe(`${lines[50]}\n`);
  expect(contentsOf(data(1))).toEqual(before);
  expect(await call(['dump', '', '--include-stale'])).toMatchObject({
    code: 1,
    err: expect.stringContaining('needs --from-disk'),
  });
});

test('a plan and a refusal change nothing', { tags: 'release' }, async () => {
  const before = contentsOf(data(1));
  const { out } = await call(['recover', data(1), '--plan', '--json']);
  expect(JSON.parse(out)).toMatchObject({ needed: true, survivors: ['s1'], fenced: ['s2', 's3', 's4'] });
  expect((await call(['recover', data(1), data(2), '--accept-data-loss'])).out).toMatch(
    /^nothing to recover.*\n.*older copy.*failures\.md#disk-copies/,
  );
  await expectRefusal([data(1)], 'start with --plan');
  await expectRefusal([data(1), data(1), '--accept-data-loss'], 'named twice');
  await expectRefusal([data(1), shell.cwd, '--accept-data-loss'], 'is not the data directory of a store');
  const reports = join(shell.cwd, 'reports');
  writeFileSync(reports, (await call(['recover', data(1), '--report'])).out.replace('"s1"', '"s2"'));
  await expectRefusal([data(1), '--reports', reports, '--accept-data-loss'], 'not an intact report');

  await new Running(storeArgs(2)).line(/store-started/);
  await expectRefusal([data(2), '--accept-data-loss'], 'already in use');
  await expectRefusal([data(1), '--accept-data-loss'], `still answers through s2 at ${address(2)}`);
  expect(contentsOf(data(1))).toEqual(before);
});

test.each(['marking', 'rewriting'])(
  'a recovery that is interrupted while %s completes when repeated',
  { tags: 'release' },
  async (phase) => {
    const recovery = await prepareRecovery([data(1), data(4)], undefined);
    await beginRecovery(recovery);
    const journal = readFileSync(join(data(1), 'recovery'));
    if (phase === 'marking') {
      rmSync(join(data(4), 'recovery'));
    } else {
      await finishRecovery({ ...recovery, untouched: [data(1)] });
      writeFileSync(join(data(1), 'recovery'), journal);
    }
    expect(await flotilla(storeArgs(1))).toMatchObject({
      code: 1,
      err: expect.stringContaining('was interrupted'),
    });
    await expectRefusal([data(1), '--accept-data-loss'], 'name all their directories');
    expect(await call(['recover', data(1), data(4), '--lost=s2,s3', '--accept-data-loss'])).toMatchObject({
      code: 0,
    });
    await expectRecords(1, 4);
  },
);
