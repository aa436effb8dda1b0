#!/usr/bin/env node
// Runs a script of the checkout: `node tools/bootstrap.mjs SCRIPT ARGS...`
//
// 1. Installs the dependencies with the exact pnpm of package.json, unless a stamp in node_modules says that
//    they already match the lockfile and every package.json.
// 2. Runs SCRIPT, with TypeScript sources resolved through the export condition `flotilla-source`.
//
// Plain JavaScript without dependencies, so that an older Node.js reaches the version check. Its own messages go to
// standard error, since standard output belongs to SCRIPT.
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

/**
 * @param {string} message
 * @returns {never}
 */
function fail(message) {
  process.stderr.write(`${message}\n`);
  process.exit(1);
}

const [major = 0, minor = 0] = process.versions.node.split('.').map(Number);
if (major < 26 || (major === 26 && minor < 15)) {
  fail(
    `error: flotilla needs Node.js 26.15 or later, but this is Node.js ${process.versions.node}. ` +
      'Install a newer version, and run the command again.',
  );
}

const root = dirname(import.meta.dirname);
const stampFile = join(root, 'node_modules', '.flotilla-installed');
const lockFile = join(root, 'node_modules', '.flotilla-installing');

/** Returns a digest of all inputs that determine the contents of node_modules. */
function wantedStamp() {
  const manifests = ['package.json', 'pnpm-lock.yaml', 'pnpm-workspace.yaml'];
  for (const name of ['examples', 'test']) manifests.push(join(name, 'package.json'));
  for (const name of readdirSync(join(root, 'packages')).sort())
    manifests.push(join('packages', name, 'package.json'));
  const hash = createHash('sha256').update(`${process.platform} ${process.arch}\n`);
  for (const path of manifests) {
    if (existsSync(join(root, path))) hash.update(`${path}\n`).update(readFileSync(join(root, path)));
  }
  return hash.digest('hex');
}

/** @param {string} stamp */
function installed(stamp) {
  return existsSync(stampFile) && readFileSync(stampFile, 'utf8') === stamp;
}

/** @param {number} pid */
function alive(pid) {
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return /** @type {NodeJS.ErrnoException} */ (error).code === 'EPERM';
  }
}

/**
 * Two commands started together on a fresh clone must not install at the same time: the second one waits.
 * @param {() => void} work
 */
function withInstallLock(work) {
  mkdirSync(dirname(lockFile), { recursive: true });
  for (;;) {
    try {
      writeFileSync(lockFile, String(process.pid), { flag: 'wx' });
      break;
    } catch (error) {
      if (/** @type {NodeJS.ErrnoException} */ (error).code !== 'EEXIST') throw error;
    }
    let owner = 0;
    try {
      owner = Number(readFileSync(lockFile, 'utf8'));
    } catch {
      continue; // The owner has just finished.
    }
    // An empty file means that the owner has not written its PID yet. A dead owner was killed during its
    // install.
    if (owner !== 0 && !alive(owner)) rmSync(lockFile, { force: true });
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 100);
  }
  try {
    return work();
  } finally {
    rmSync(lockFile, { force: true });
  }
}

function install() {
  const pnpm = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')).packageManager;
  process.stderr.write(`Installing dependencies with ${pnpm}\n`);
  const args = ['--yes', pnpm, 'install', '--frozen-lockfile', '--config.confirmModulesPurge=false'];
  const result = spawnSync('npx', args, { cwd: root, stdio: ['ignore', 2, 2] });
  if (result.error) fail(`Cannot run npx, which comes with npm: ${result.error.message}`);
  if (result.signal) fail(`The installation was stopped by ${result.signal}.`);
  if (result.status !== 0) {
    fail(
      `The installation failed (exit code ${result.status}). If a package.json was changed, update the lockfile ` +
        `with: npx ${pnpm} install`,
    );
  }
}

function ensureInstalled() {
  if (installed(wantedStamp())) return;
  withInstallLock(() => {
    if (installed(wantedStamp())) return;
    install();
    writeFileSync(stampFile, wantedStamp());
  });
}

/** @param {readonly string[]} args */
function run(args) {
  // Enabling the cache from within the program is too late for the TypeScript parser, half of a command's run
  // time.
  process.env.NODE_COMPILE_CACHE ??= join(root, 'node_modules', '.cache', 'flotilla', 'compiled');
  // The flag keeps the inspector closed until the command has set its own handlers.
  const inspector = process.env.FLOTILLA_INSPECT_ON_SIGUSR1 === '1' ? [] : ['--disable-sigusr1'];
  const node = process.execPath;
  if (process.execve === undefined) fail('A checkout does not run on this platform. On Windows, use WSL 2.');
  process.execve(node, [node, ...inspector, '--conditions=flotilla-source', ...args], process.env);
}

/** npm runs scripts in the root of the checkout. The command resolves paths from where npm was called. */
function passCallerDirectory() {
  const { INIT_CWD: caller, npm_lifecycle_event: name } = process.env;
  const isCommand = (name === 'flotilla' || name === 'start') && process.cwd() === root;
  if (isCommand && caller !== undefined && caller !== root) process.env.FLOTILLA_CALLER_DIRECTORY = caller;
}

const script = process.argv[2];
if (script === undefined) fail('Usage: node tools/bootstrap.mjs SCRIPT [ARGUMENT...]');
// The command ignores these signals too. By default, SIGUSR1 opens the inspector of Node.js.
for (const signal of ['SIGUSR1', 'SIGUSR2']) process.on(signal, () => {});
ensureInstalled();
passCallerDirectory();
run([join(root, script), ...process.argv.slice(3)]);
