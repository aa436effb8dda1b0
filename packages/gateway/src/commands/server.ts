import { limits } from '../limits.ts';
import type { Reply } from '../resp/reply.ts';
import type { Session } from '../server/session.ts';
import type { Args, Commands } from './command.ts';
import { Glob } from './glob.ts';

/** The version whose commands and messages the gateway follows. Clients select features by it. */
export const REDIS_VERSION = '7.0.15';

/** The Redis settings that describe how the cluster behaves. */
const SETTINGS = {
  appendfsync: 'always',
  appendonly: 'yes',
  databases: String(limits.databases),
  maxmemory: '0',
  'maxmemory-policy': 'noeviction',
  save: '',
  timeout: '0',
};

/** Empty at the descriptor limit, because Linux reports resident memory through a file. */
function usedMemory(): Readonly<Record<string, number>> {
  try {
    return { used_memory: process.memoryUsage.rss() };
  } catch {
    return {};
  }
}

function info({ shared }: Session, args: Args): Reply {
  const leftSeconds = Math.floor((shared.certificateExpiresAtMs() - Date.now()) / 1000);
  const sections = {
    Server: {
      redis_version: REDIS_VERSION,
      server_name: 'flotilla',
      redis_mode: 'standalone',
      process_id: process.pid,
      uptime_in_seconds: Math.floor(process.uptime()),
      ...(Number.isFinite(leftSeconds) ? { certificate_left_seconds: leftSeconds } : {}),
    },
    Clients: { connected_clients: shared.budget.holders },
    Memory: {
      ...usedMemory(),
      mem_clients_normal: shared.budget.usedBytes,
      mem_running_commands: shared.values.usedBytes,
      maxmemory_policy: SETTINGS['maxmemory-policy'],
    },
    Persistence: { loading: 0 },
    Stats: {
      total_connections_received: shared.totals.connections,
      total_commands_processed: shared.totals.requests,
    },
    Replication: { role: 'master' },
    Cluster: { cluster_enabled: 0 },
  };
  const wanted = args.map((name) => name.toLowerCase());
  const wantsAll = wanted.length === 0 || wanted.some((name) => /^(all|default|everything)$/.test(name));
  const texts = Object.entries(sections)
    .filter(([title]) => wantsAll || wanted.includes(title.toLowerCase()))
    .map(([title, fields]) =>
      [`# ${title}`, ...Object.entries(fields).map((field) => field.join(':')), ''].join('\r\n'),
    );
  return { type: 'verbatim', text: texts.join('\r\n') };
}

function getConfig(_: Session, patterns: Args): Reply {
  const fields: Record<string, string> = {};
  for (const pattern of patterns) {
    const glob = new Glob(pattern.toLowerCase());
    for (const [name, value] of Object.entries(SETTINGS)) if (glob.matches(name)) fields[name] = value;
  }
  return { type: 'map', fields };
}

export const serverCommands: Commands = {
  info: { arity: -1, run: info },
  'config|get': { arity: -3, run: getConfig },
};
