import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, globSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, delimiter, join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { removeDirectories, temporaryDirectory } from '../../test/support/process/resources.ts';
import { root } from '../pack/manifests.ts';

// What the scripts in `deploy/scripts` do without a cluster. The Kubernetes scenarios run them against one.

afterAll(removeDirectories);

const paths = globSync(join(root, 'deploy', 'scripts', '*.sh'));
const names = paths.map((path) => basename(path, '.sh')).sort();

/** Valid arguments for each script, apart from the namespace. */
const calls: Readonly<Record<string, string>> = {
  'add-tiering': 'production tiering.env',
  'add-user': 'production orders --prefix orders/',
  'check-secrets': 'production',
  'copy-survivors': 'production flotilla-0',
  'create-tls-secrets': 'keys',
  'delete-data': 'production --other-secrets',
  'drain-node': 'worker-1',
  install: 'production',
  'rebuild-cluster': 'production --accept-data-loss',
  'recreate-statefulset': 'production',
  reinstall: 'production',
  'replace-store': 'flotilla-2',
  restart: '',
  'restore-cluster': 'production -- --at=2026-01-15T14:30:00Z',
  'revoke-token': 'production app',
  'rotate-token': 'production app',
  'run-job': '--from flotilla-backup',
  'standby-job': 'promote -- --plan',
  'stop-stores': '--survivor flotilla-0 flotilla-1 flotilla-2',
  'uncordon-node': 'worker-1',
  uninstall: 'production',
  upgrade: 'production',
};

/**
 * Runs a script beside the overlays `production` and `own`, which has neither secrets nor an ID.
 * kubectl names the context `east`. It logs any other request, and then runs `kubectl`, which is shell code.
 * If that does not exit, the secrets have the ID of `production`.
 */
function run(name: string, args: string, kubectl = 'exit 1', cwd = temporaryDirectory(), env = {}) {
  const log = join(cwd, 'requests');
  rmSync(log, { force: true });
  for (const folder of ['production/secrets', 'production', 'own']) {
    mkdirSync(join(cwd, folder), { recursive: true });
    writeFileSync(join(cwd, folder, 'kustomization.yaml'), 'flotilla/installation-1a');
  }
  writeFileSync(join(cwd, 'production', 'installation-id'), '1a\r\n');
  const type = `code=$?; case "$*" in *'{.type}') echo flotilla/installation-1a ;; esac; exit $code`;
  const context = `[ "$*" != 'config current-context' ] || exec echo east`;
  writeFileSync(
    join(cwd, 'kubectl'),
    `#!/bin/sh\n${context}\nprintf '%s\\n' "$*" >>requests\n${kubectl}\n${type}\n`,
    {
      mode: 0o755,
    },
  );
  writeFileSync(join(cwd, 'flotilla'), '#!/bin/sh\necho "$*"; exit $CODE\n', { mode: 0o755 });
  const { status, stdout, stderr } = spawnSync(
    join(root, 'deploy', 'scripts', `${name}.sh`),
    args.match(/\S+/g) ?? [],
    { cwd, env: { ...env, PATH: [cwd, process.env.PATH].join(delimiter) }, encoding: 'utf8' },
  );
  return {
    status,
    stdout,
    stderr,
    requests: existsSync(log) ? readFileSync(log, 'utf8').trim().split('\n') : [],
  };
}

test.skipIf(spawnSync('shellcheck', ['--version']).error !== undefined)(
  'shellcheck accepts the scripts',
  () => {
    const args = ['--external-sources', '--check-sourced', '--source-path=SCRIPTDIR', ...paths];
    expect(spawnSync('shellcheck', args, { encoding: 'utf8' })).toMatchObject({ status: 0, stdout: '' });
  },
);

test('no script relies on a failed subshell to stop it, which Bash 3.2 ignores', () => {
  const lines = globSync(join(root, 'deploy', 'scripts', '**', '*.sh')).flatMap((path) =>
    readFileSync(path, 'utf8').split('\n'),
  );
  expect(lines.filter((line) => /^\s*\([^(]/.test(line) && !line.endsWith(' || exit'))).toEqual([]);
});

test('the manual calls every script, and no other', () => {
  const manual = globSync(join(root, 'docs', '**', '*.md')).map((page) => readFileSync(page, 'utf8'));
  const called = manual.join('\n').match(/(?<=deploy\/scripts\/)[\w-]+(?=\.sh)/g);
  expect([...new Set(called)].sort()).toEqual(names);
  expect(Object.keys(calls).sort()).toEqual(names);
});

test.each(names)('%s has a help, and needs a namespace and known options', (name) => {
  const usage = expect.stringMatching(`^Usage: ${name}.sh -n NAMESPACE`);
  expect(run(name, '--help')).toEqual({ status: 0, stdout: usage, stderr: '', requests: [] });
  const refusal = (problem: string) => ({
    status: 2,
    stderr: expect.stringContaining(problem),
    requests: [],
  });
  expect(run(name, `${calls[name]}`)).toMatchObject(refusal('name the namespace'));
  expect(run(name, `-n shop --force ${calls[name]}`)).toMatchObject(refusal('unknown option --force'));
});

test.each(names)('%s stops when kubectl fails', (name) => {
  const { status, stderr, requests } = run(name, `-n shop ${calls[name]}`);
  expect({ status, stderr }).toEqual({
    status: 1,
    stderr: expect.stringMatching(/stopped at|cannot confirm/),
  });
  // A failed comparison counts as a difference.
  expect(requests.filter((request) => !request.includes(' diff '))).toHaveLength(1);
});

test.each(names)('%s keeps the context that was current when it started', (name) => {
  const { requests } = run(name, `-n shop ${calls[name]}`, '');
  expect(new Set(requests.map((request) => request.split(' ')[0]))).toEqual(new Set(['--context=east']));
});

test.each([
  ['install', '-n shop', 'DIRECTORY is missing'],
  ['install', '-n shop production more', 'unexpected argument "more"'],
  ['install', '-n shop absent', 'has no kustomization.yaml'],
  ['install', 'production -n', '--namespace needs a value'],
  ['install', 'production --namespace=', '--namespace needs a value'],
  ['install', 'production -n a -n b', 'given twice'],
  ['install', 'production -n .*', 'not the name of a namespace'],
  ['uninstall', '-n shop production --other-secrets=no', 'unknown option'],
  ['add-user', '-n shop production orders', 'either --prefix or --role'],
  ['add-user', '-n shop production ../a --role monitor', 'not the name of a user'],
  ['rotate-token', '-n shop production orders', 'app or jobs'],
  ['replace-store', '-n shop worker-1', 'not the pod of a store'],
  ['replace-store', '-n shop flotilla-1 flotilla-2', 'unexpected argument'],
  ['replace-store', '-n shop flotilla-1 --running --new-cluster', 'only one of'],
  ['stop-stores', '-n shop flotilla-1', '--survivor'],
  ['stop-stores', '-n shop --survivor flotilla-0', 'LOST_POD is missing'],
  ['rebuild-cluster', '-n shop production', '--accept-data-loss'],
  ['run-job', '-n shop --from a --overlay b', 'either --from or --overlay'],
  ['run-job', '-n shop --from a -- status', 'the word "flotilla"'],
  ['standby-job', '-n shop demote', 'promote or resync'],
  ['create-tls-secrets', '-n shop keys --stores 0', 'a number of pods'],
])('%s refuses "%s"', (name, args, problem) => {
  expect(run(name, args)).toMatchObject({
    status: 2,
    stderr: expect.stringContaining(problem),
    requests: [],
  });
});

const REFUSED = 'case "$*" in *can-discard*) exit 1 ;; esac';
/** A running cluster whose secrets have another installation ID. */
const FOREIGN =
  'case "$*" in *{.type}) exec echo flotilla/installation-2b ;; *spec.replicas*) echo 3 ;; esac';

/** A cluster whose pod 0 is restarting. Pod 1 runs this command in place of `flotilla config`. */
function withConfig(command: string): string {
  return `case "$*" in
    *'get pod -l'*) echo pod/flotilla-0 pod/flotilla-1 ;;
    *'exec pod/flotilla-0'*) exit 1 ;;
    *'exec pod/flotilla-1'*) ${command} ;;
  esac`;
}
const CURRENT = withConfig(`echo '{"number":3,"format":7}'`);

/** A cluster without the scaler and without a ready pod, whose other stores fail with these messages. */
function unreadyStores(first: string, second: string): string {
  return `case "$*" in
    *'get pod -l'*) echo pod/flotilla-0 pod/flotilla-1 ;;
    *'exec pod/flotilla-0'*) echo '${first}' >&2; exit 1 ;;
    *'exec pod/flotilla-1'*) echo '${second}' >&2; exit 1 ;;
  esac`;
}
const UNFORMED = 'the store belongs to no cluster yet';

test.each([
  ['replace-store', 'flotilla-2', REFUSED],
  ['replace-store', 'flotilla-2 --running', REFUSED],
  ['replace-store', 'flotilla-2 --new-cluster', 'case "$*" in *clusterId*) echo 1a ;; esac'],
  ['replace-store', 'flotilla-2 --new-cluster', 'case "$*" in *readyReplicas*) echo 2 ;; esac'],
  ['replace-store', 'flotilla-2 --new-cluster', ''],
  ['replace-store', 'flotilla-2 --new-cluster', unreadyStores(UNFORMED, 'the controller has no leader')],
  ['stop-stores', '--survivor flotilla-0 flotilla-1', REFUSED],
  ['stop-stores', '--survivor flotilla-0 flotilla-0 --unchecked', ''],
  // An abandoned recovery has left its record, and the stores run again.
  [
    'stop-stores',
    '--survivor flotilla-0 flotilla-1',
    `${REFUSED}; case "$*" in */lost*) echo flotilla-1=a ;; esac`,
  ],
  ['recreate-statefulset', 'production', ''],
  ['recreate-statefulset', 'production', FOREIGN],
  ['upgrade', 'production', FOREIGN],
  ['upgrade', 'production --all-at-once', FOREIGN],
])('%s %s changes nothing if its check fails (%#)', (name, args, kubectl) => {
  const { status, requests } = run(name, `-n shop ${args}`, kubectl);
  expect(status).toBe(1);
  expect(requests.filter((request) => !/ get |can-discard|flotilla status|--dry-run/.test(request))).toEqual(
    [],
  );
});

test.each(['upgrade', 'recreate-statefulset'])(
  '%s applies an overlay without secrets only if it has the ID',
  (name) => {
    const cwd = temporaryDirectory();
    const apply = (uid: string) => {
      const kubectl = `case "$*" in *{.type}) exit ;; *metadata.uid*) echo ${uid} ;; *spec.replicas*) echo 3 ;; esac; ${CURRENT}`;
      const { status, stderr, requests } = run(name, '-n shop own', kubectl, cwd);
      return { status, stderr, isApplied: requests.includes('--context=east --namespace shop apply -k own') };
    };
    const refusal = (text: string) => ({
      status: 1,
      stderr: expect.stringContaining(text),
      isApplied: false,
    });
    expect(apply('u1')).toEqual(refusal('echo u1 > own/installation-id'));
    writeFileSync(join(cwd, 'own', 'installation-id'), 'u1\n');
    expect(apply('u2')).toEqual(refusal('has the installation u2'));
    expect(apply('')).toEqual(refusal('does not exist'));
    expect(apply('u1')).toEqual({ status: 0, stderr: '', isApplied: true });
  },
);

test('only a first request, which changes nothing, has the preferences of the operator', () => {
  const cwd = temporaryDirectory();
  writeFileSync(join(cwd, 'kuberc'), '');
  const env = { KUBERC: 'kuberc', KUBECTL_EXTERNAL_DIFF: 'viewer' };
  const kubectl = 'echo "with $KUBERC,$KUBECTL_EXTERNAL_DIFF" >>requests';
  const [first, preferences, ...rest] = run(
    'check-secrets',
    '-n shop production',
    kubectl,
    cwd,
    env,
  ).requests;
  expect([first, preferences]).toEqual(['--context=east version --client=false', 'with kuberc,viewer']);
  expect(rest.filter((line) => line.startsWith('with '))).toEqual(['with off,', 'with off,']);
  // The preferences forbid the credential plugin.
  expect(run('restart', '-n shop', '[ $KUBERC = off ]', cwd, env)).toMatchObject({
    status: 1,
    requests: [first],
  });
});

test('a job prints the log of each of its pods, the oldest first', () => {
  const kubectl = `case "$*" in
    *' get pod -l job-name=a-now --sort-by=.metadata.creationTimestamp '*) echo pod/z pod/b ;;
    *' logs '*) echo "log of $5" ;;
  esac`;
  const { stdout } = run('run-job', '-n shop --from a', kubectl);
  expect(stdout.match(/log of .*/g)).toEqual(['log of pod/z', 'log of pod/b']);
});

test.each([
  ['cat', 0, '', true],
  ['head -n 1', 0, '', false],
  ['head -n 1', 0, '--incomplete-export', false],
  ['cat', 2, '', false],
  ['cat', 2, '--incomplete-export', true],
])(
  'copy-survivors keeps an export through "%s" with the exit code %i %s: %s',
  (filter, code, option, isKept) => {
    const cwd = temporaryDirectory();
    const kubectl = `case "$*" in
    *' get '*flotilla/recovery*) echo first ;;
    *' node -e '*' dump '*) shift 6; CODE=${code} "$@" | ${filter} ;;
    *' node -e '*) echo report; echo exit 0 ;;
  esac`;
    const { status } = run('copy-survivors', `-n shop production flotilla-0 ${option}`, kubectl, cwd);
    const file = join(cwd, 'production', 'safety-copy', 'first', 'flotilla-0.jsonl');
    expect([status, existsSync(file) && readFileSync(file, 'utf8')]).toEqual(
      isKept ? [0, 'dump --from-disk /var/lib/flotilla\n'] : [1, false],
    );
  },
);

test('rebuild-cluster verifies before it waits for the archiver, and restarts that only once', () => {
  const cwd = temporaryDirectory();
  const files = join(cwd, 'production', 'safety-copy', 'first');
  mkdirSync(files, { recursive: true });
  for (const file of ['survivors', 'rebuilt']) writeFileSync(join(files, file), 'flotilla-0\n');
  const rebuild = (code: number) => {
    const kubectl = `case "$*" in
      *' get '*flotilla/recovery*) echo first ;;
      *flotilla/restarted=first) echo first >restarted ;;
      *' get '*flotilla/restarted*) cat restarted || true ;;
      *' get deployment '*) echo deployment/flotilla-archiver ;;
      *' rollout status deployment '*) exit ${code} ;;
    esac`;
    const { status, requests } = run('rebuild-cluster', `-n shop ${calls['rebuild-cluster']}`, kubectl, cwd);
    return [status, requests.join().match(/unfollow|rollout restart|verify/g)];
  };
  expect(rebuild(1)).toEqual([1, ['unfollow', 'rollout restart', 'verify']]);
  expect(rebuild(0)).toEqual([0, ['verify']]);
});

test.each([
  [`echo '{"number":3,"format":6}'`, 'the cluster has format 6'],
  [`echo '{"number":3}'`, 'the cluster has format 1'],
  ['exit 1', 'no store reports the format'],
])('upgrade changes nothing after %s, and names the option that migrates', (command, problem) => {
  const { status, stderr, requests } = run('upgrade', '-n shop production', withConfig(command));
  expect({ status, stderr }).toEqual({
    status: 1,
    stderr: expect.stringMatching(`${problem}.*--all-at-once`),
  });
  expect(requests.filter((request) => !/ get |flotilla config|--dry-run/.test(request))).toEqual([]);
});

test.each([
  [0, 2],
  [1, 1],
])(
  'upgrade --all-at-once deletes the other outdated pods only if the last has started (%i)',
  (code, count) => {
    const kubectl = `case "$*" in
    *spec.replicas*) echo 3 ;;
    *updateRevision*) echo new ;;
    *.started*flotilla-2) exit ${code} ;;
  esac`;
    const { status, requests } = run('upgrade', '-n shop production --all-at-once', kubectl);
    const deleted = requests.flatMap((request) => / delete (.*)/.exec(request)?.[1] ?? []);
    const outdated =
      'pod -l app.kubernetes.io/name=flotilla,app.kubernetes.io/component=store,controller-revision-hash!=new';
    expect({ status, deleted }).toEqual({
      status: code,
      deleted: [
        `${outdated},statefulset.kubernetes.io/pod-name=flotilla-2 --timeout=5m`,
        `${outdated} --wait=false`,
      ].slice(0, count),
    });
  },
);

/** An earlier run has discarded the claim `old` of a lost store, which now has the claim `new`. */
const REPLACED = 'case "$*" in *" get "*replacing-*) echo lost:old ;; *metadata.uid*) echo new ;; esac';

test.each([
  ['flotilla-2', false, REPLACED],
  ['flotilla-2 --running', true, REPLACED],
  ['flotilla-2 --new-cluster', true, unreadyStores(UNFORMED, UNFORMED)],
  ['flotilla-2 --new-cluster', true, 'case "$*" in *configmap*metadata.name*) echo flotilla-scaler ;; esac'],
])('replace-store %s deletes the claim: %s (%#)', (args, isDeleted, kubectl) => {
  const { status, requests } = run('replace-store', `-n shop ${args}`, kubectl);
  expect(status).toBe(0);
  expect(requests.some((request) => request.includes(' delete pvc data-flotilla-2 '))).toBe(isDeleted);
});

test.each([
  [
    'none',
    'old',
    ['delete pod/flotilla-0', 'delete pod/flotilla-3'],
    ['delete pvc data-flotilla-1 data-flotilla-2'],
  ],
  ['[02]', 'old', ['delete pod/flotilla-3'], ['delete pvc data-flotilla-1 data-flotilla-2']],
  ['?', 'new', [], []],
])('stop-stores replaces the lost pods last (stopped: %s, claims: %s)', (stopped, claim, others, claims) => {
  const kubectl = `case "$*" in
    *' get pod -l '*) echo pod/flotilla-0 pod/flotilla-1 pod/flotilla-2 pod/flotilla-3 ;;
    *' get pod/flotilla-'${stopped}' '*STORE_STOPPED* | *' get statefulset/'*STORE_STOPPED*) echo true ;;
    *' get '*flotilla/lost*) echo flotilla-1=old flotilla-2=old ;;
    *metadata.uid*) echo ${claim} ;;
  esac`;
  const { status, requests } = run('stop-stores', `-n shop ${calls['stop-stores']}`, kubectl);
  const steps = requests
    .filter((request) => / delete |condition=Ready/.test(request))
    .map((request) => request.replace(/^.* shop | --\S+/g, ''));
  expect({ status, steps }).toEqual({
    status: 0,
    steps: [...others, 'wait pod/flotilla-0', ...claims, 'delete pod flotilla-1 flotilla-2'],
  });
});

test.each(['stop-stores', 'rebuild-cluster'])(
  '%s does not let kubectl wait for several deleted pods',
  (name) => {
    const cwd = temporaryDirectory();
    const files = join(cwd, 'production', 'safety-copy', 'first');
    mkdirSync(files, { recursive: true });
    for (const file of ['survivors', 'rebuilt']) writeFileSync(join(files, file), 'flotilla-0\n');
    const kubectl = `case "$*" in
    *' get pod -l '*) echo pod/flotilla-0 pod/flotilla-1 pod/flotilla-2 ;;
    *' get pod/'*STORE_STOPPED*) echo true ;;
    *' get '*flotilla/recovery*) echo first ;;
  esac`;
    const { status, requests } = run(name, `-n shop ${calls[name]}`, kubectl, cwd);
    expect({ status, deletions: requests.filter((request) => request.includes(' delete pod')) }).toEqual({
      status: 0,
      deletions: [expect.stringContaining('--wait=false')],
    });
  },
);

test('the arguments of a job reach its container unchanged', () => {
  const { requests } = run('run-job', '-n shop --from a -- flotilla count a"\\$(B)$$', '');
  const patch = /--patch (\S+)/.exec(requests.join('\n'))?.[1] ?? '';
  const values = JSON.parse(patch).map(({ value }: { value: unknown }) => value);
  expect(values).toEqual([[], 'count', 'a"\\$$(B)$$$$']);
});

test('standby-job does not take a complete job of an earlier switch for its own', () => {
  const kubectl = 'case "$*" in *" get "*conditions*) echo Complete ;; esac';
  const { requests } = run('standby-job', '-n shop promote', kubectl);
  const changes = requests.flatMap((request) => / (delete job|create -f) /.exec(request)?.[1] ?? []);
  expect(changes).toEqual(['delete job', 'create -f', 'delete job']);
});

test('create-tls-secrets hides only a directory of its own from Git', () => {
  const ignored = (directory: string) =>
    run('create-tls-secrets', `-n shop ${directory}`, `cat ${directory}/.gitignore >>requests; exit 1`)
      .requests;
  expect(ignored('keys')).toContain('*');
  expect(ignored('production')).not.toContain('*');
});

const changesIn = (requests: readonly string[]) =>
  requests.filter((request) => !/ (get|diff|kustomize) | list$|--dry-run/.test(request));

const TOKEN_ID = createHash('sha256').update('secret').digest('hex').slice(0, 12);

/** Repeats `add-user.sh` after a run that has saved the token `secret`. The cluster has these rows of users and roles. */
function repeatAddUser(option: string, user: string, role: string) {
  const cwd = temporaryDirectory();
  mkdirSync(join(cwd, 'production', 'secrets'), { recursive: true });
  writeFileSync(join(cwd, 'production', 'secrets', 'orders.token.new'), 'secret\n');
  const kubectl = `case "$*" in
    *'user list') echo USER && echo '${user}' ;;
    *'role list') echo ROLE && echo '${role}' ;;
  esac`;
  const { status, stderr, requests } = run('add-user', `-n shop production orders ${option}`, kubectl, cwd);
  const changes = changesIn(requests).map((request) => /(role|user) add|create secret.*/.exec(request)?.[0]);
  return { status, stderr, changes };
}

test.each([
  ['a role with another prefix', '--prefix reports/', '', 'orders  payroll/  payroll/'],
  ['a role with a further prefix', '--prefix a/', '', 'orders  a/ b/  a/'],
  ['its user with another role', '--role monitor', `orders  admin  -  ${TOKEN_ID}`, ''],
  ['a user with another token', '--role monitor', 'orders  monitor  -  0123456789ab', ''],
  ['a user with a further token', '--role monitor', `orders  monitor  -  ${TOKEN_ID},0123456789ab`, ''],
])('a repeated add-user refuses %s', (_, option, user, role) => {
  expect(repeatAddUser(option, user, role)).toEqual({
    status: 1,
    stderr: expect.stringContaining('orders already exists'),
    changes: [],
  });
});

test.each([
  ['--prefix a/', '', '', ['role add', 'user add']],
  ['--prefix a/', '', 'orders  a/  a/', ['user add']],
  ['--prefix a/', `orders  orders  -  ${TOKEN_ID}`, 'orders  a/  a/', []],
  ['--role monitor', `orders  monitor  -  ${TOKEN_ID}  10 requests/s`, '', []],
])('a repeated add-user %s adds what is missing (%#)', (option, user, role, added) => {
  expect(repeatAddUser(option, user, role)).toEqual({
    status: 0,
    stderr: '',
    changes: [...added, 'create secret generic orders --from-file=token=production/secrets/orders.token.new'],
  });
});

/** A directory in which the token of `app` has been rotated. */
function rotatedDirectory(): string {
  const cwd = temporaryDirectory();
  mkdirSync(join(cwd, 'production', 'secrets'), { recursive: true });
  for (const name of ['app.token', 'app.token.old'])
    writeFileSync(join(cwd, 'production', 'secrets', name), `${name}\n`);
  return cwd;
}

/** A cluster of three stores that has started. `cases` of a shell's `case` come first. */
function started(cases: string): string {
  return `case "$*" in
    ${cases}
    *kustomize*) echo '  namespace: shop' ;;
    *' get namespace/'* | *clusterId*) echo 1a ;;
    *spec.replicas*) echo 3 ;;
    *'"Ready"'*) echo True ;;
  esac`;
}

test.each(['check-secrets', 'rotate-token', 'revoke-token', 'install', 'restore-cluster'])(
  '%s changes nothing from an outdated copy of the secrets',
  (name) => {
    for (const [code, problem] of [
      [1, 'differs from the secrets'],
      [2, 'cannot compare'],
    ] as const) {
      const kubectl = started(`*' diff -k production/secrets '*) exit ${code} ;;`);
      const { status, stderr, requests } = run(name, `-n shop ${calls[name]}`, kubectl, rotatedDirectory());
      expect({ status, stderr, changes: changesIn(requests) }).toEqual({
        status: 1,
        stderr: expect.stringContaining(problem),
        changes: [],
      });
    }
  },
);

test.each(['user grant', '=flotilla --dry-run'])(
  'rotate-token fails at %s, and compares the secrets again',
  (failing) => {
    const cwd = rotatedDirectory();
    const rotate = (cases: string) =>
      run('rotate-token', '-n shop production app', started(cases), cwd).status;
    const read = (name: string): string => readFileSync(join(cwd, 'production', 'secrets', name), 'utf8');
    expect(rotate(`*'${failing}'*) exit 1 ;;`)).toBe(1);
    const granted = read('app.token.new');
    // Someone else has changed another secret.
    expect(rotate(`*' diff '*) exit 1 ;;`)).toBe(1);
    // Kubernetes has the former token.
    expect(rotate(`*' diff '*) grep -qx app.token production/secrets/app.token ;;`)).toBe(0);
    expect(read('app.token')).toBe(granted);
    expect(read('app.token.old')).not.toContain(granted);
  },
);

test.each([
  ['0a', ''],
  ['0a,1b', expect.stringContaining('app still has several tokens, with the IDs 0a,1b')],
])('revoke-token reports whether other tokens remain beside the current one: %s', (ids, stderr) => {
  const kubectl = started(`*'user list') printf 'USER\\napp app - ${ids}\\n' ;;`);
  expect(run('revoke-token', '-n shop production app', kubectl, rotatedDirectory())).toMatchObject({
    status: 0,
    stderr,
  });
});

test.each([
  ['0', true, false],
  ['1', true, false],
  ['2', true, true],
  ['12', true, true],
  ['0', false, true],
])(
  'install with the pods %s down and a changed StatefulSet (%s) applies the overlay: %s',
  (down, isChanged, isApplied) => {
    const kubectl = started(
      `*' diff -k production '*) exit ${Number(isChanged)} ;; *' get pod/flotilla-'[${down}]*) echo False ;;`,
    );
    const { status, requests } = run('install', '-n shop production', kubectl);
    expect(status).toBe(isApplied ? 0 : 1);
    expect(changesIn(requests).length > 0).toBe(isApplied);
  },
);
