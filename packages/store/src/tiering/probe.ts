import { equalBytes, resultOf, resultsOf, type Start, type Task, utf8Encode } from '@flotilla/base';
import type { Random } from '@flotilla/ports';
import { type AdminParams, type AdminReply, probePrefix } from '@flotilla/wire';
import type { Relay } from '../admin/relay.ts';
import { failure, type Respond, success } from '../admin/replies.ts';
import type { StoreContext } from '../node/context.ts';
import { Destination, succeeded } from './destination.ts';
import type { ProbeRequest } from './messages.ts';
import { runTierTask, TaskFailure } from './task.ts';

/** Below the timeout of a forwarded request, so that the operator learns the reason. */
const ANSWER_MS = 4_000;

/**
 * Checks that every store can use the destination, and sees the same objects there. A dry run or a failed check leaves nothing
 * behind. Otherwise one object remains, and with it the directory by which a store recognizes a mounted volume.
 */
export function probeAll(
  context: StoreContext,
  relay: Relay,
  { destination, plan }: AdminParams['tierInit'],
  random: Random,
  reply: Respond,
): void {
  const name = probePrefix(context.clusterId()) + random.u32().toString(16);
  const task = coordinate(context, relay, { step: 'probe', destination, name }, plan === true);
  answerInTime(context, destination, task, reply);
}

/** This store's part of the check. */
export function probe(context: StoreContext, request: ProbeRequest, reply: Respond): void {
  answerInTime(context, request.destination, useDestination(context, request), reply);
}

function* coordinate(
  context: StoreContext,
  relay: Relay,
  request: ProbeRequest,
  isDryRun: boolean,
): Task<AdminReply> {
  const { name } = request;
  const destination = new Destination(context, () => request.destination);
  yield* succeeded<void>(`write ${name}`, (done) => destination.put(name, utf8Encode(name), done));
  const askOf =
    ({ storeId }: { readonly storeId: string }): Start<AdminReply> =>
    (done) => {
      if (storeId === context.storeId) probe(context, request, done);
      else relay.toStore(storeId, { internal: 'tier', ...request }, 0, done);
    };
  const replies = yield* resultsOf(context.config().stores.map(askOf));
  const failed = replies.find(({ ok }) => !ok);
  if (isDryRun || failed !== undefined) yield* resultOf<unknown>((done) => destination.delete(name, done));
  return failed ?? success({});
}

function* useDestination(context: StoreContext, { destination: url, name }: ProbeRequest): Task<AdminReply> {
  const destination = new Destination(context, () => url);
  const content = utf8Encode(name);
  const found = yield* succeeded<Uint8Array>(`read ${name}, which another store has written`, (done) =>
    destination.read(name, 0, content.length, done),
  );
  if (!equalBytes(found, content)) throw new TaskFailure(`${name} has other bytes than were written`);
  const own = `${name}-${context.storeId}`;
  const directory = name.slice(0, name.lastIndexOf('/') + 1);
  yield* succeeded<void>(`write ${own}`, (done) => destination.put(own, content, done));
  yield* succeeded<void>(`delete ${own}`, (done) => destination.delete(own, done));
  yield* destination.listAll(directory);
  return success({});
}

function answerInTime(context: StoreContext, url: string, task: Task<AdminReply>, reply: Respond): void {
  const { timers, storeId, isStopped } = context;
  let isLate = false;
  const timer = timers.set(ANSWER_MS, () => {
    isLate = true;
    if (!isStopped()) reply(failure('unavailable', `${url} has not answered all stores in time`, 'backoff'));
  });
  runTierTask(context, task, (result) => {
    if (isLate) return;
    timers.clear(timer);
    const advice = 'every store needs access to the same destination';
    if (result.ok) reply(result.value);
    else
      reply(failure('bad-destination', `store ${storeId} cannot use ${url}: ${result.problem}; ${advice}`));
  });
}
