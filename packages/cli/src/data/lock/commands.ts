import { once } from 'node:events';
import type { Leader, Lease, LeaseOptions } from '@flotilla/client';
import type { HeldLease } from '@flotilla/client/internal/leases';
import { type CommandSpec, type Context, defineCommand } from '../../framework/command-spec.ts';
import { CommandFailure, ExitCode, QuietExit } from '../../framework/failure.ts';
import type { Flags, OptionsOf } from '../../framework/flags.ts';
import { durationOf } from '../../framework/globals.ts';
import { interrupted, untilSignal } from '../../framework/signals/until-signal.ts';
import { bytesOfArgument, jsonField, printable } from '../../framework/text/bytes.ts';
import { runGuarded } from './guarded-command.ts';

/** The `lock` and `elect` commands. */

/** A lease ends at 80 % of its TTL, so a command that ignores SIGTERM is killed before the record expires. */
const KILL_AFTER = 0.1;
const WAITING_NOTE_MS = 1_000;

const leaseFlags = {
  ttl: [
    '--ttl <time>',
    'how long the lease outlives this process; at least 2s',
    { default: '10s', parse: durationOf },
  ],
  wait: ['--wait <time>', 'give up after this long (default: wait indefinitely)', { parse: durationOf }],
} as const satisfies Flags;

function termsOf({ ttl, wait }: OptionsOf<typeof leaseFlags>, signal: AbortSignal): LeaseOptions {
  return { ttl, signal, ...(wait === undefined ? {} : { timeout: wait }) };
}

async function waitFor({ output }: Context, what: string, acquiring: Promise<Lease>): Promise<Lease> {
  const timer = setTimeout(() => {
    if (!output.json) output.note(`waiting for ${what}`);
  }, WAITING_NOTE_MS);
  try {
    return await acquiring;
  } finally {
    clearTimeout(timer);
  }
}

function lost(lease: Lease, effect: string, outcome: string): CommandFailure {
  const { message, code } = lease.signal.reason as { message: string; code: string };
  return new CommandFailure(`${message}; ${effect}`, ExitCode.unavailable, code, {
    retry: 'backoff',
    outcome,
  });
}

const lock = defineCommand({
  usage: 'lock <name> <command...>',
  summary: 'run a command while holding a lock, with its fencing token in FLOTILLA_LOCK_TOKEN',
  examples: [
    'lock report -- ./report.sh --daily',
    'lock report --ttl 30s --wait 1m -- printenv FLOTILLA_LOCK_TOKEN',
  ],
  flags: { ...leaseFlags, try: ['--try', 'exit with 1 at once if the lock is held or has waiters'] },
  inapplicable: (_, options) => [options.try && [['wait'], 'with --try']],
  async run(context, [text, ...command], options) {
    const { output } = context;
    const name = bytesOfArgument(text, 'the name', false);
    const database = await context.database();
    await untilSignal(async (signal) => {
      const terms = termsOf(options, signal);
      const what = `the lock ${printable(name)}`;
      await using lease = await (options.try
        ? database.tryLock(name, terms)
        : waitFor(context, what, database.lock(name, terms)));
      if (lease === undefined)
        throw new CommandFailure(
          `${what} is taken; the command was not run`,
          ExitCode.refused,
          'FLOTILLA_CONFLICT',
        );
      if (signal.aborted) throw interrupted('the command was not run');
      const code = await runGuarded(command, {
        env: { ...context.io.environment, FLOTILLA_LOCK_TOKEN: String(lease.token) },
        stdin: context.inShell === true ? 'ignore' : 'inherit',
        lease: lease as HeldLease,
        graceMs: KILL_AFTER * terms.ttl,
        note: (message) => output.note(output.json ? JSON.stringify({ event: 'warning', message }) : message),
      });
      if (lease.signal.aborted) throw lost(lease, 'the command was stopped', 'unknown');
      if (code !== 0) throw new QuietExit(code as ExitCode);
    });
  },
});

function printLeader({ output }: Context, leader: Leader): Promise<void> {
  if (output.json)
    return output.value(
      leader === undefined ? null : { ...jsonField('value', leader.value), token: leader.token },
    );
  return output.line(
    leader === undefined ? 'no leader' : `${printable(leader.value)} leads, token ${leader.token}`,
  );
}

const elect = defineCommand({
  usage: 'elect <name> [value]',
  summary: 'campaign with a value and lead until Ctrl-C; without a value, print the leader',
  examples: ['elect scheduler host-1', 'elect scheduler --watch'],
  flags: {
    ...leaseFlags,
    watch: ['--watch', 'without a value: print each change of the leader until Ctrl-C'],
  },
  inapplicable: ([, value]) => [value === undefined && [Object.keys(leaseFlags), 'without a value']],
  async run(context, [name, text], options) {
    const { output } = context;
    if (text !== undefined && options.watch)
      throw new CommandFailure('a value and --watch are mutually exclusive');
    const election = (await context.database()).election(bytesOfArgument(name, 'the name', false));
    if (text === undefined && !options.watch) {
      const leader = await election.leader();
      await printLeader(context, leader);
      if (leader === undefined) throw new QuietExit(ExitCode.refused);
      return;
    }
    await untilSignal(async (signal) => {
      if (text === undefined) {
        try {
          for await (const leader of election.observe({ signal })) {
            await printLeader(context, leader);
            await output.flush();
            if (output.closed) return;
          }
        } catch (error) {
          if (!signal.aborted) throw error;
        }
        return;
      }
      const value = bytesOfArgument(text, 'the value', false);
      await using lease = await waitFor(
        context,
        'the current leader to resign',
        election.campaign(value, termsOf(options, signal)),
      );
      await printLeader(context, { value, token: lease.token });
      await output.flush();
      const ending = AbortSignal.any([signal, lease.signal]);
      if (!ending.aborted) await once(ending, 'abort');
      if (!signal.aborted) throw lost(lease, 'this process no longer leads', 'not-applied');
    });
  },
});

export const lockCommands: readonly CommandSpec[] = [lock, elect];
