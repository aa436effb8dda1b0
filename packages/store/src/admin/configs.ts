import { Writer } from '@flotilla/base';
import type { ControllerGroup } from '@flotilla/controller';
import type { ReadBatch, Replica } from '@flotilla/host';
import { type AdminParams, type AdminReply, type ConfigSummary, writeConfig } from '@flotilla/wire';
import { type Answer, failure, success } from './replies.ts';

/** So long a leader waits to be confirmed: less than a store that passed the question on waits for it. */
const CONFIRM_MS = 2_000;

export function leaderInDoubt(): AdminReply {
  return failure('no-leader', 'the controller group changes its leader: try again', 'backoff');
}

/**
 * Which config is the newest, or that there is none of some number, is read like a key: on the lease, or after a round.
 * A leader that was deposed and has not heard of it would tell an old one, and deny for good those that came since.
 */
export function configRead(
  replica: Replica,
  params: AdminParams['config'],
  askedAtMs: number,
  reply: Answer,
): ReadBatch {
  let answer = leaderInDoubt();
  return {
    evaluate: () => {
      answer = configReply(replica.machine as ControllerGroup, params);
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

/** One config, whole. */
export function configReply(machine: ControllerGroup, { number }: AdminParams['config']): AdminReply {
  const config = number === undefined ? machine.config : machine.configAt(number);
  if (config === undefined) {
    const newest = machine.config.number;
    return failure('no-such-config', `there is no config ${number}: they are numbered 1 to ${newest}`);
  }
  const out = new Writer(4096);
  writeConfig(out, config);
  return success({ config: out.take() });
}

/** What made each of some configs. */
export function configsReply(machine: ControllerGroup, { from, limit }: AdminParams['configs']): AdminReply {
  const configs: ConfigSummary[] = [];
  let at = Math.max(1, from);
  for (; at <= machine.config.number && configs.length < limit; at++) {
    const summary = machine.summaryAt(at);
    if (summary !== undefined) configs.push(summary);
  }
  return success({ configs, more: at <= machine.config.number });
}
