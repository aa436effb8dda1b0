// @module-tag release
import { execFileSync } from 'node:child_process';
import { chmodSync, cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { shell } from '@flotilla/base';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { commandTree } from '../../../packages/cli/src/framework/command-tree.ts';
import { commands } from '../../../packages/cli/src/program.ts';
import { unpackFiles } from '../../compat/recorded-files.ts';
import { Cluster, withEndpoints } from '../../support/process/cluster.ts';
import { type CommandResult, canMount, runConfined } from '../../support/process/confined.ts';
import { tableFiles } from '../../support/process/on-disk.ts';
import { freePorts, removeDirectories, temporaryDirectory } from '../../support/process/resources.ts';
import { endAll } from '../../support/process/running.ts';

// Every path of every command, with each error of the environment.

const STORE = 'store --id s9 --listen 127.0.0.1:0 --bootstrap s9';
const TLS = '--tls-ca WORK/ca.crt --tls-cert WORK/s9.crt --tls-key WORK/s9.key';
const GATEWAY = 'gateway --listen 127.0.0.1:0';
const INIT = 'kubernetes init --namespace shop --image flotilla --backup s3://backups';
const BENCH = 'bench --duration 100ms --warmup 1ms --callers 1';

/** Command lines by the flag or argument that `PATH` is given to. A later flag overrides an earlier one. */
type Uses = Readonly<Record<string, readonly string[]>>;

const credential = (flag: string): string[] =>
  ['status', `${STORE} --data WORK/s9`, `${GATEWAY} --share-credentials`].map(
    (line) => `${line} ${TLS} ${flag} PATH`,
  );
const onBackups = (flag: string, ...lines: string[]): string[] =>
  lines.map((line) => `${line} WORK/backups ${flag} PATH`);

const reads: Uses = {
  'flotilla --tls-ca': credential('--tls-ca'),
  'flotilla --tls-cert': credential('--tls-cert'),
  'flotilla --tls-key': credential('--tls-key'),
  'flotilla --token-file': credential('--token-file'),
  'store --config': ['store --config PATH'],
  'store --recovery-token-file': [`${STORE} --data WORK/s9 --recovery-token-file PATH`],
  'dev --restore': ['dev --ephemeral --port PORT --restore PATH'],
  'dev --verify-key': ['dev --ephemeral --port PORT --restore WORK/backups --verify-key PATH'],
  'dev --encryption-key': ['dev --ephemeral --port PORT --restore WORK/backups --encryption-key PATH'],
  'gateway --listen-cert': [`${GATEWAY} --listen-cert PATH --listen-key WORK/s9.key`],
  'gateway --listen-key': [`${GATEWAY} --listen-cert WORK/s9.crt --listen-key PATH`],
  'put --file': ['put key --file PATH'],
  'append --file': ['append key --file PATH'],
  'txn file': ['txn PATH'],
  'load file': ['load PATH'],
  'check file': ['check PATH'],
  'dump --from-disk': ['dump --from-disk PATH'],
  'inspect dir': ['inspect log PATH --in-place', 'inspect state PATH --in-place'],
  'recover dirs': ['recover PATH --plan', 'recover PATH --report'],
  'recover --reports': ['recover WORK/stopped --plan --reports PATH'],
  'evidence id-or-file': ['evidence verify PATH'],
  'advise --bench': ['advise --data 1GB --writes 10 --bench PATH'],
  'bench --compare': ['bench --compare PATH,PATH'],
  'scale --kubernetes-credentials': [
    'scale --statefulset s --kubernetes-api https://127.0.0.1:1 --kubernetes-credentials PATH',
  ],
  'kubernetes dir': ['kubernetes renew PATH', 'kubernetes upgrade PATH'],
  'kubernetes --backup-env': [`${INIT} WORK/overlay --backup-env PATH`],
  'kubernetes --encryption-key': [`${INIT} WORK/overlay --encryption-key PATH`],
  'kubernetes --s3-ca': [`${INIT} WORK/overlay --s3-ca PATH`],
  'user --tokens-from': ['user add alice --tokens-from PATH'],
  'cert --dir': ['cert store s1 --dir PATH', 'cert renew s1 --dir PATH'],
  'backup dest': [
    'backup list PATH',
    'backup verify PATH',
    'backup prune PATH --keep 1',
    'backup history PATH --prefix k',
  ],
  'backup --sign-key': onBackups('--sign-key', 'backup create'),
  'backup --verify-key': onBackups('--verify-key', 'backup verify'),
  'backup --encryption-key': onBackups('--encryption-key', 'backup create', 'backup list'),
  'restore dest': ['restore PATH', 'restore PATH --prefix k --plan'],
  'restore --verify-key': onBackups('--verify-key', 'restore'),
  'restore --encryption-key': onBackups('--encryption-key', 'restore'),
  'restore --sign-key': onBackups('--sign-key', 'restore --take-over'),
  'standby dest': ['standby demote PATH'],
  'standby --sign-key': onBackups('--sign-key', 'standby take-over'),
  'standby --verify-key': onBackups('--verify-key', 'standby follow', 'standby promote'),
  'standby --encryption-key': onBackups('--encryption-key', 'standby follow', 'standby demote'),
  'dump --from-backup': ['dump --from-backup PATH'],
  'dump --verify-key': onBackups('--verify-key', 'dump --from-backup'),
  'dump --encryption-key': onBackups('--encryption-key', 'dump --from-backup'),
};

const writes: Uses = {
  'store --data': [`${STORE} --data PATH`],
  'dev --dir': ['dev --port PORT --stores 1 --dir PATH'],
  'cert --dir': ['cert ca --dir PATH', 'cert backup-key --dir PATH', 'cert encryption-key --dir PATH'],
  'kubernetes dir': [`${INIT} PATH`],
  'user --new-token': ['user add alice --new-token PATH'],
  'backup dest': ['backup create PATH'],
  'debug --out': ['debug bundle --out PATH'],
  'bench --out': [`${BENCH} --out PATH`],
};

const optional = [
  // A store must start while the Kubernetes API is unusable, so it only logs this failure.
  'store --kubernetes-credentials',
  // The scaler reads this file only in a new cluster. It logs a failure and tries again.
  'scale --app-token-file',
  // A follower must start while the former site is down, so it reads this destination only before a resync.
  'standby --former',
];

const faults = {
  EACCES: { place: 'denied', text: /permission denied \(EACCES\)\. Run as its owner/, uses: [reads, writes] },
  ENOTDIR: { place: 'file', text: /not a directory \(ENOTDIR\)\. Check the path/, uses: [reads, writes] },
  EROFS: { place: 'read-only', text: /read-only \(EROFS\)\. Mount it writable/, uses: [writes] },
  ENOSPC: { place: 'full', text: /disk is full \(ENOSPC\)\. Free some space/, uses: [writes] },
};

let cluster: Cluster;
let work: string;
let port: number;

function argsOf(line: string, path: string): string[] {
  const values: Record<string, string> = { PATH: path, WORK: work, PORT: `${port}` };
  const words = line
    .split(' ')
    .map((word) => word.replace(/PATH|WORK|PORT/g, (name) => values[name] as string));
  return withEndpoints(words, cluster.endpoints.join());
}

function expectExplained(name: string, result: CommandResult | undefined, path: string, text: RegExp): void {
  const { code, err = '' } = result ?? {};
  const isRight =
    code === 1 && text.test(err) && err.includes(path) && !/a bug|last resort|\n +at /.test(err);
  expect.soft(isRight, `${name} ended with ${code}: ${err}`).toBe(true);
}

beforeAll(async () => {
  work = temporaryDirectory();
  cluster = await Cluster.bootstrap({ stores: 1, shards: 1 });
  port = await freePorts(1);
  await cluster.json(['join', '1', '--stores', 's1', '--wait']);
  await cluster.json(['put', 'key', 'value']);
  await cluster.json(['backup', 'create', join(work, 'backups')]);
  for (const action of [['ca'], ['store', 's9']]) await cluster.json(['cert', ...action, '--dir', work]);
  await cluster.json(['compact', 's1']);
  // A store that is killed leaves the socket of its lock behind.
  await cluster.kill('s1');
  execFileSync('cp', ['-Rp', cluster.store('s1').data, join(work, 'stopped')]);
  await cluster.revive('s1');
  writeFileSync(join(work, 'file'), '');
  mkdirSync(join(work, 'denied'), { mode: 0 });
  for (const name of ['read-only', 'full']) mkdirSync(join(work, name));
});

afterAll(async () => {
  await endAll();
  execFileSync('chmod', ['-R', 'u+rwX', work]);
  removeDirectories();
});

test('the tables have every path of the command table', async () => {
  // Without a command, the tree has all of them. `store` adds its flags only if it is among the words.
  const { program } = await commandTree(commands, ['help', 'store']);
  const isPath = (placeholder: string): boolean => /file|dir|dest|path|before,after/.test(placeholder);
  const paths = [program, ...program.commands].flatMap((command) =>
    [
      ...command.options
        .filter(({ flags }) => isPath(/[<[].*/.exec(flags)?.[0] ?? ''))
        .map(({ long }) => long),
      ...command.registeredArguments.map((argument) => argument.name()).filter(isPath),
    ].map((name) => `${command.name()} ${name}`),
  );
  expect(new Set([...Object.keys({ ...reads, ...writes }), ...optional])).toEqual(new Set(paths));
});

test('a command names the path, the cause and the remedy', async () => {
  const cases = Object.entries(faults)
    .filter(([code]) => canMount || code === 'EACCES' || code === 'ENOTDIR')
    .flatMap(([code, { place, text, uses }]) =>
      uses
        .flatMap((each) => Object.values(each).flat())
        .map((line, at) => ({ name: `${code}: ${line}`, line, text, path: join(work, place, `path-${at}`) })),
    );
  const mounts = shell`cd ${work} && mount -t tmpfs -o ro none read-only && mount -t tmpfs -o size=4k none full && head -c 4096 /dev/zero > full/filler`;
  const results = await runConfined(
    cases.map(({ line, path }) => argsOf(line, path)),
    canMount ? mounts : undefined,
  );
  for (const [at, { name, text, path }] of cases.entries()) {
    expectExplained(name, results[at], path, text);
  }
});

test('without write access, commands that read work, and the others say why they fail', async () => {
  unpackFiles('0.1.0', 'data', join(work, 'old'));
  const lines = [
    ...['stopped', 'old'].flatMap((data) => [
      `inspect log WORK/${data} --in-place`,
      `inspect state WORK/${data} --in-place`,
      `dump --from-disk WORK/${data}`,
      `recover WORK/${data} --report`,
      `recover WORK/${data} --plan`,
    ]),
    'backup list WORK/backups',
    'backup verify WORK/backups',
    'backup prune WORK/backups --keep 1 --plan',
    'dump --from-backup WORK/backups',
    'restore WORK/backups --prefix k --plan',
  ];
  const writers = ['stopped', 'old'].map((data) => `store --id s1 --listen 127.0.0.1:0 --data WORK/${data}`);
  const check = async (text: RegExp, mounts?: string): Promise<void> => {
    const results = await runConfined(
      [...lines, ...writers].map((line) => argsOf(line, '')),
      mounts,
    );
    for (const [at, line] of lines.entries())
      expect.soft(results[at], line).toMatchObject({ code: 0, out: expect.stringMatching(/./) });
    for (const [at, line] of writers.entries()) expectExplained(line, results[lines.length + at], work, text);
  };
  if (canMount)
    await check(faults.EROFS.text, shell`mount --bind ${work} ${work} && mount -o remount,bind,ro ${work}`);
  execFileSync('chmod', ['-R', 'a-w,go-rx', 'stopped', 'old', 'backups'], { cwd: work });
  await check(faults.EACCES.text);
});

test('a file that cannot be read is not taken for lost data', async () => {
  const data = join(work, 'denied-file');
  const names = ['identity.json', 'wal', 'state/tables', 'state/tables/data.mdb', 'table'];
  const cases = names.flatMap((name, at) => {
    const copy = `${data}-${at}`;
    cpSync(join(work, 'stopped'), copy, { recursive: true, filter: (path) => !path.endsWith('.sock') });
    execFileSync('chmod', ['-R', 'u+w', copy]);
    for (const path of name === 'table' ? tableFiles(copy) : [join(copy, name)]) chmodSync(path, 0);
    const inspected = name === 'wal' ? 'log' : 'state';
    return [
      'store --id s1 --listen 127.0.0.1:0 --data PATH',
      'dump --from-disk PATH',
      `inspect ${inspected} PATH --in-place`,
    ].map((line) => ({ name: `${name}: ${line}`, args: argsOf(line, copy), copy }));
  });
  const results = await runConfined(cases.map(({ args }) => args));
  for (const [at, { name, copy }] of cases.entries())
    expectExplained(name, results[at], copy, faults.EACCES.text);
});
