import type { ProcessKind } from '@flotilla/server/internal/signal-policy';

/** Every command of the CLI is in at least one of these lists. `PORT` stands for a free port. */

export interface EndlessCommand {
  readonly line: string;
  readonly input?: string;
  readonly kind: ProcessKind;
  /** What it prints once it is at work. */
  readonly ready: RegExp;
  /** The exit code after an orderly stop. `signal` is 128 plus the number of the signal. */
  readonly stopped: number | 'signal';
}

const store = 'store --id=s --bootstrap=s --shards=1 --listen=PORT --data=data --drain-timeout=100ms';

/** These can run until a signal arrives, so they are tested at work. */
export const endlessCommands: readonly EndlessCommand[] = [
  { line: 'gateway --http=127.0.0.1:PORT', kind: 'service', ready: /is ready/, stopped: 0 },
  { line: store, kind: 'service', ready: /store s is ready/, stopped: 0 },
  { line: `${store} --processes=2`, kind: 'service', ready: /store s\.2 is ready/, stopped: 0 },
  { line: 'backup follow backups --every=1s', kind: 'service', ready: /^created full/, stopped: 0 },
  { line: 'standby follow unfinished', kind: 'service', ready: /^waiting for the first backup/, stopped: 0 },
  {
    line: 'scale --statefulset=s --kubernetes-api=https://127.0.0.1:PORT --kubernetes-credentials=.',
    kind: 'service',
    ready: /^waiting/,
    stopped: 0,
  },
  { line: 'lock PORT -- tail -f namespace', kind: 'lock', ready: /^shop/, stopped: 143 },
  { line: 'watch key', kind: 'command', ready: /^watching/, stopped: 0 },
  { line: 'watch key --limit=1', kind: 'command', ready: /^watching/, stopped: 1 },
  { line: 'dev --stores=1 --shards=2 --port=PORT', kind: 'command', ready: /^ready/, stopped: 0 },
  { line: 'elect PORT me', kind: 'command', ready: /^me leads/, stopped: 0 },
  { line: 'elect PORT --watch', kind: 'command', ready: /^no leader/, stopped: 0 },
  { line: 'top --json', kind: 'command', ready: /atMs/, stopped: 0 },
  { line: 'bench --keys=10 --rate=10 --warmup=1h', kind: 'command', ready: /^warming/, stopped: 1 },
  { line: 'shell', input: 'watch key\n', kind: 'command', ready: /^watching/, stopped: 'signal' },
];

/** These take as long as their work does. They are tested while they wait for a store that does not answer. */
export const waitingCommands: readonly string[] = [
  'advise',
  'backup create backups',
  'can-discard s1',
  'collection verify',
  'compact s1',
  'count key',
  'debug bundle',
  'del --prefix key',
  'drain s1',
  'du key',
  'dump key',
  'join 2 --stores=s1',
  'leave 1',
  'load records.jsonl',
  'move 0 1',
  'moves --watch',
  'placement',
  'queue retry mail --failed',
  'rebalance',
  'replace 1 --from=s1 --to=s2',
  'replicas 1 --stores=s1',
  'restore backups',
  'scale',
  'scan key',
  'shards double',
  'shards split --at key',
  'shards spread key --shards 2',
  'standby demote backups',
  'standby promote backups',
  'tier run --wait',
  'upgrade finalize',
  'verify',
];

/** These work without a cluster. They are tested while they wait for the named pipe `pipe`, or for their child process. */
export const offlineCommands: readonly string[] = [
  'check pipe',
  'recover data --plan --reports=pipe',
  'inspect log data',
  'sim',
];

/** These end after a few requests, and handle no signal themselves. */
export const briefCommands: readonly string[] =
  `actions append auth cancel cas cert completion config doctor evidence expire forget get incr kubernetes maintenance pause policy put
  resume role status transfer-leader ttl txn unpin user where`.split(/\s+/);
