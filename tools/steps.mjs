// Runs each step of a test run as a child process with inherited output, and prints the totals as the last
// line.
import { spawn } from 'node:child_process';
import { join } from 'node:path';

const root = join(import.meta.dirname, '..');
const total = { passed: 0, failed: 0, skipped: 0 };

/** @type {import('node:child_process').ChildProcess | undefined} */
let running;
for (const signal of /** @type {const} */ (['SIGINT', 'SIGTERM'])) {
  process.on(signal, () => {
    running?.kill(signal);
    process.exitCode = 1;
  });
}

/**
 * @param {readonly string[]} args
 * @param {NodeJS.ProcessEnv} environment
 * @returns {Promise<number>} The exit code; 1 for a child that was killed.
 */
function run(args, environment) {
  return new Promise((resolve, reject) => {
    const env = { ...process.env, ...environment };
    running = spawn(process.execPath, args, { cwd: root, stdio: 'inherit', env });
    running.on('error', reject);
    running.on('exit', (code) => resolve(code ?? 1));
  });
}

/** @param {number} exitCode */
function asOneCheck(exitCode) {
  return { passed: exitCode === 0 ? 1 : 0, failed: exitCode === 0 ? 0 : 1, skipped: 0 };
}

/**
 * Runs Node with `args`. `count` derives the step's counts from the exit code.
 * @param {string} name
 * @param {readonly string[]} args
 */
export async function step(name, args, { count = asOneCheck, environment = {} } = {}) {
  process.stdout.write(`\n== ${name}\n`);
  const start = performance.now();
  const { passed, failed, skipped } = count(await run(args, environment));
  total.passed += passed;
  total.failed += failed;
  total.skipped += skipped;
  const seconds = ((performance.now() - start) / 1000).toFixed(1);
  const success = passed === 0 && skipped > 0 ? 'SKIPPED' : 'ok';
  process.stdout.write(`== ${name}: ${failed === 0 ? success : 'FAILED'} in ${seconds} s\n`);
}

export function finish() {
  process.stdout.write(`\n${total.passed} passed, ${total.failed} failed, ${total.skipped} skipped\n`);
  if (total.failed > 0) process.exitCode = 1;
}
