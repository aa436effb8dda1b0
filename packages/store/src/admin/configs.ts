import { DecodeError, Writer } from '@flotilla/base';
import type { ControllerGroup } from '@flotilla/controller';
import type { ReadBatch, Replica } from '@flotilla/host';
import {
  type AdminParams,
  type AdminReply,
  type AdminRequest,
  type ClusterConfig,
  CONFIG_SUMMARIES_MAX,
  type ConfigSummary,
  configForClient,
  parseAdminResult,
  readConfig,
  writeConfig,
} from '@flotilla/wire';
import type { FeatureContext } from '../node/context.ts';
import { failure, type Respond, success } from './replies.ts';
import type { AdminCall, AdminRouter } from './router.ts';

/** Timeout for confirming leadership. It is shorter than the timeout of a forwarding store. */
const CONFIRM_MS = 2_000;

type ConfigsRequest = Extract<AdminRequest, { method: 'config' | 'configs' }>;

/** Serves the methods that read configs, on the controller's leader. */
export function serveConfigs(context: FeatureContext): void {
  context.admin.serve('configs', (call) => readConfigs(context, call, call.reply));
  context.admin.serve('config', (call) => {
    const { caller, reply } = call;
    readConfigs(context, call, caller === undefined ? reply : clientResponder(reply));
  });
}

/** Fetches the latest config with a linearizable read. */
export function latestConfig(
  admin: AdminRouter,
  failed: Respond,
  done: (config: ClusterConfig) => void,
): void {
  const onReply: Respond = (reply) => {
    if (reply.ok) done(readConfig(parseAdminResult('config', reply.result).config));
    else failed(reply);
  };
  admin.execute({ method: 'config', params: { number: undefined } }, onReply, '');
}

/** Fetches config change summaries starting at `from`; empty if the controller is unavailable. */
export function configHistory(
  admin: AdminRouter,
  from: number,
  done: (summaries: readonly ConfigSummary[]) => void,
): void {
  admin.execute({ method: 'configs', params: { from, limit: CONFIG_SUMMARIES_MAX } }, (reply) => {
    let summaries: readonly ConfigSummary[] = [];
    try {
      if (reply.ok) summaries = parseAdminResult('configs', reply.result).configs;
    } catch (cause) {
      // The responding store may run a newer version.
      if (!(cause instanceof DecodeError)) throw cause;
    }
    done(summaries);
  });
}

function readConfigs(
  { admin, host, now }: FeatureContext,
  { request, author, hops }: AdminCall<'config'> | AdminCall<'configs'>,
  reply: Respond,
): void {
  const replica = host.replica(0);
  if (replica === undefined || !replica.isServing) {
    admin.relay.toLeader(0, { ...request, author }, hops, reply);
    return;
  }
  const machine = replica.machine as ControllerGroup;
  if (dependsOnLatest(request, machine.config.number)) {
    host.read(replica, configRead(replica, request, now(), reply));
    return;
  }
  let answer = leaderInDoubt();
  // If the stored config is corrupt, only this replica stops.
  host.attempt(replica, () => {
    answer = storedReply(machine, request);
  });
  reply(answer);
}

function leaderInDoubt(): AdminReply {
  return failure('no-leader', 'the controller group is changing its leader: try again', 'backoff');
}

/** Whether the response would state or imply that no config follows `newest`. */
function dependsOnLatest({ method, params }: ConfigsRequest, newest: number): boolean {
  if (method === 'configs') return Math.max(1, params.from) + params.limit > newest;
  return params.number === undefined || params.number > newest;
}

/**
 * A linearizable read (lease or ReadIndex) for requests that depend on which config is the latest. Otherwise
 * a deposed leader could return a stale config, or a non-retryable error for one that exists.
 */
function configRead(
  replica: Replica,
  request: ConfigsRequest,
  requestedAtMs: number,
  reply: Respond,
): ReadBatch {
  let answer = leaderInDoubt();
  return {
    evaluate: () => {
      answer = storedReply(replica.machine as ControllerGroup, request);
    },
    deliver: () => reply(answer),
    refused: () => reply(leaderInDoubt()),
    expired: (nowMs) => {
      if (nowMs - requestedAtMs < CONFIRM_MS) return false;
      // The host drops an expired read without another callback.
      reply(leaderInDoubt());
      return true;
    },
  };
}

/** Builds the reply from this replica's applied state. */
function storedReply(machine: ControllerGroup, { method, params }: ConfigsRequest): AdminReply {
  return method === 'config' ? configReply(machine, params) : configsReply(machine, params);
}

/** Returns one complete config. */
function configReply(machine: ControllerGroup, { number }: AdminParams['config']): AdminReply {
  const config = number === undefined ? machine.config : machine.configAt(number);
  if (config === undefined) {
    const newest = machine.config.number;
    return failure('no-such-config', `there is no config ${number}: they are numbered 1 to ${newest}`);
  }
  const out = new Writer(4096);
  writeConfig(out, config);
  return success({ config: out.take() });
}

/** Converts the reply to a `config` request, which another store may have encoded, for a client. */
function clientResponder(reply: Respond): Respond {
  return (answer) => {
    if (!answer.ok) return reply(answer);
    const { config } = parseAdminResult('config', answer.result);
    reply(success({ config: configForClient(config) }));
  };
}

/** Returns a page of config change summaries. */
function configsReply(machine: ControllerGroup, { from, limit }: AdminParams['configs']): AdminReply {
  const configs: ConfigSummary[] = [];
  let at = Math.max(1, from);
  for (; at <= machine.config.number && configs.length < limit; at++) {
    const summary = machine.summaryAt(at);
    if (summary !== undefined) configs.push(summary);
  }
  return success({ configs, more: at <= machine.config.number });
}
