import { Writer } from '@flotilla/base';
import type { ControllerGroup } from '@flotilla/controller';
import type { ReadBatch, Replica } from '@flotilla/host';
import {
  type AdminParams,
  type AdminReply,
  type AdminRequest,
  type ConfigSummary,
  configForProtocol,
  parseAdminResult,
  writeConfig,
} from '@flotilla/wire';
import { type Answer, failure, success } from './replies.ts';

/** So long a leader waits to be confirmed: less than a store that passed the question on waits for it. */
const CONFIRM_MS = 2_000;

export type ConfigsRequest = Extract<AdminRequest, { method: 'config' | 'configs' }>;

export function leaderInDoubt(): AdminReply {
  return failure('no-leader', 'the controller group changes its leader: try again', 'backoff');
}

/** True if the answer would say or imply that no config follows `newest`. */
export function asksForEnd({ method, params }: ConfigsRequest, newest: number): boolean {
  if (method === 'configs') return Math.max(1, params.from) + params.limit > newest;
  return params.number === undefined || params.number > newest;
}

/**
 * Which config is the newest, or that there is none of some number, is read like a key: on the lease, or after a round.
 * A leader that was deposed and has not heard of it would tell an old one, and deny for good those that came since.
 */
export function configRead(
  replica: Replica,
  request: ConfigsRequest,
  askedAtMs: number,
  reply: Answer,
): ReadBatch {
  let answer = leaderInDoubt();
  return {
    evaluate: () => {
      answer = storedReply(replica.machine as ControllerGroup, request);
    },
    deliver: () => reply(answer),
    refused: () => reply(leaderInDoubt()),
    expired: (nowMs) => {
      if (nowMs - askedAtMs < CONFIRM_MS) return false;
      // It is dropped without another word.
      reply(leaderInDoubt());
      return true;
    },
  };
}

/** By what this replica has applied. */
export function storedReply(machine: ControllerGroup, { method, params }: ConfigsRequest): AdminReply {
  return method === 'config' ? configReply(machine, params) : configsReply(machine, params);
}

/** One config, whole. */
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

/** Converts the reply to a `config` request, which another store may have encoded, for the client's protocol. */
export function configAnswer(reply: Answer, protocol: number): Answer {
  return (answer) => {
    if (!answer.ok) return reply(answer);
    const { config } = parseAdminResult('config', answer.result);
    reply(success({ config: configForProtocol(config, protocol) }));
  };
}

/** What made each of some configs. */
function configsReply(machine: ControllerGroup, { from, limit }: AdminParams['configs']): AdminReply {
  const configs: ConfigSummary[] = [];
  let at = Math.max(1, from);
  for (; at <= machine.config.number && configs.length < limit; at++) {
    const summary = machine.summaryAt(at);
    if (summary !== undefined) configs.push(summary);
  }
  return success({ configs, more: at <= machine.config.number });
}
