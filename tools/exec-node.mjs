// Switches to another Node binary. Plain JavaScript without dependencies that must run on Node 20.
import { spawn } from 'node:child_process';
import { constants } from 'node:os';
import { isatty } from 'node:tty';

/**
 * @param {string} message
 * @returns {never}
 */
export function fail(message) {
  process.stderr.write(`${message}\n`);
  process.exit(1);
}

/** A launcher ignores these signals, as the command does. By default, SIGUSR1 opens the inspector of Node.js. */
export function ignoreUserSignals() {
  for (const signal of ['SIGUSR1', 'SIGUSR2']) process.on(signal, () => {});
}

/** Flags for the pinned Node, which keep its inspector closed until the command has set its own handlers. */
export const inspectorFlags = process.env.FLOTILLA_INSPECT_ON_SIGUSR1 === '1' ? [] : ['--disable-sigusr1'];

/**
 * Replaces this process if the running Node has execve. Otherwise starts a child, forwards signals to it and
 * exits as it does.
 * @param {string} node
 * @param {readonly string[]} args
 */
export function execNode(node, args) {
  if (process.execve && process.platform !== 'win32') process.execve(node, [node, ...args], process.env);

  // A terminal sends Ctrl-C to the whole process group, so the child already has it.
  const interruptReachesChild = isatty(0);
  /** @param {NodeJS.Signals} signal */
  const forward = (signal) => {
    if (signal !== 'SIGINT' || !interruptReachesChild) child.kill(signal);
  };
  const signals = ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT'];
  for (const signal of signals) process.on(signal, forward);
  // After the listeners: a signal in between would leave the child running.
  const child = spawn(node, args, { stdio: 'inherit' });
  child.on('error', (error) => fail(`Cannot start ${node}: ${error.message}`));
  child.on('exit', (code, signal) => {
    for (const name of signals) process.off(name, forward);
    // Use the shell convention for signals, in case re-raising the signal does not terminate this process.
    process.exitCode = signal ? 128 + constants.signals[signal] : code;
    if (signal) process.kill(process.pid, signal);
  });
}
