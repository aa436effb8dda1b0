import { binaryText, compareBytes, equalBytes, plural, startsWithBytes } from '@flotilla/base';
import type { SavedRecord } from '@flotilla/client';
import { checkPrefixPlacement } from '@flotilla/client/internal/backups';
import { checkWholePrefix } from '@flotilla/client/internal/collection-keys';
import { isHashedKeyvKey } from '@flotilla/client/internal/part-layout';
import { namesQueue, queuePrefixOf } from '@flotilla/client/internal/queue-keys';
import { limits } from '@flotilla/wire';
import { RECEIPT_PREFIX } from '@flotilla/wire/internal/placed-ranges';
import { QUEUE_CHOICE } from '../../data/transfer/copy-rules.ts';
import { SOURCE_FIELD } from '../../data/transfer/dump-marks.ts';
import { checkPartsWithin } from '../../data/transfer/large-values.ts';
import { IncompletePartitions } from '../../data/transfer/partition-copies.ts';
import { checkReceipts } from '../../data/transfer/receipt-check.ts';
import { ReceiptSummary } from '../../data/transfer/receipt-summary.ts';
import { movedKey, receiptsOf, withItsReceipts } from '../../data/transfer/receipts.ts';
import { WorkersFound } from '../../data/transfer/workers-found.ts';
import type { Context } from '../../framework/command-spec.ts';
import { CommandFailure, ExitCode, failureOf } from '../../framework/failure.ts';
import { untilSignal } from '../../framework/signals/until-signal.ts';
import { bytesOfArgument, printable } from '../../framework/text/bytes.ts';
import { readSource } from '../source/read-source.ts';
import { RecordSorter } from '../source/record-sorter.ts';
import { continueVersions, sourceClusterOf } from './continue-versions.ts';
import type { PrefixOptions } from './flags.ts';
import { historyAdvice } from './history-advice.ts';
import { restoreReceipts } from './prefix-receipts.ts';
import { PrefixReport } from './prefix-report.ts';
import { QueueGuard } from './queue-guard.ts';
import { reconcile } from './reconcile.ts';
import { RestoredPartitions } from './restored-partitions.ts';

/** `restore --prefix`. */

interface Request {
  readonly from: Uint8Array;
  readonly to: Uint8Array;
  readonly overwrite: boolean;
  readonly deleteExtra: boolean;
  readonly plan: boolean;
  readonly hex: boolean;
}

function requestOf(options: PrefixOptions): Request {
  const { hex, overwrite, deleteExtra, plan } = options;
  const from = bytesOfArgument(options.prefix, '--prefix', hex);
  const to = bytesOfArgument(options.toPrefix ?? options.prefix, '--to-prefix', hex);
  // An unset shell variable yields an empty argument.
  if ((from.length === 0 || to.length === 0) && !options.all && !plan)
    throw new CommandFailure('a prefix is empty, and matches every key: add --all if that is intended');
  if (options.queues && options.skipQueues)
    throw new CommandFailure('--queues and --skip-queues exclude each other: give one of them');
  if (options.resetRequestIds && options.keepRequestIds)
    throw new CommandFailure(
      '--reset-request-ids and --keep-request-ids exclude each other: give one of them',
    );
  if (options.resetRequestIds && !(overwrite && deleteExtra))
    throw new CommandFailure(
      '--reset-request-ids needs --overwrite and --delete-extra, because a request would otherwise repeat the writes that remain',
    );
  if (deleteExtra && from.length > to.length && startsWithBytes(from, to)) {
    throw new CommandFailure(
      '--delete-extra would delete the keys of --prefix, because they also start with --to-prefix: omit it, or choose another --to-prefix',
    );
  }
  checkWholePrefix(to);
  return { from, to, overwrite, deleteExtra, plan, hex };
}

function renamed(record: SavedRecord, { from, to, hex }: Request, isId: boolean): SavedRecord {
  if (!isId && to.length < from.length && isHashedKeyvKey(record.key)) {
    throw new CommandFailure(
      `nothing was written, because the Keyv adapter may not find its long keys under a shorter prefix: choose a --to-prefix of ${from.length} bytes, and give the adapter that namespace`,
    );
  }
  const key = movedKey(record.key, from.length, to, isId);
  if (key.length > 0 && key.length <= limits.keyBytes) return { ...record, key };
  throw new CommandFailure(
    `nothing was written, because the key "${printable(record.key, hex)}" would have ${key.length} bytes, and a key has 1 to ${limits.keyBytes}: choose another --to-prefix`,
  );
}

const WITHOUT_VERSIONS = `pipe dump --from-backup into load - --ignore-fields ${SOURCE_FIELD}`;
const RECEIPT_ADVICE =
  'Alternatively, --overwrite --delete-extra --reset-request-ids discards EVERY later change under the prefix, and deletes its later keys. Only the requests whose IDs start with it can then be applied again';
const QUEUES_NAMED = 20;

function choiceNeeded(queues: Uint8Array[], hex: boolean): CommandFailure {
  const names = queues
    .sort(compareBytes)
    .slice(0, QUEUES_NAMED)
    .map((queue) => `"${printable(queue, hex)}"`);
  const rest = queues.length > QUEUES_NAMED ? ', and more, which --skip-queues --plan lists' : '';
  return new CommandFailure(
    `nothing was written, because keys would be reset beside ${plural(queues.length, 'work queue')}: ${names.join(', ')}${rest}. ${QUEUE_CHOICE}`,
  );
}

function changedKeys({ counts }: PrefixReport): number {
  return counts.created + counts.overwritten + counts.deleted;
}

/** The error of one call would describe only its own key. */
function unfinished(error: unknown, changed: number, again: string): CommandFailure {
  const { exitCode, report } = failureOf(error);
  const outcome = changed > 0 ? 'unknown' : report.outcome;
  const message = `the restore is unfinished: ${report.message}. To continue, ${again}`;
  return new CommandFailure(message, exitCode, report.code, { retry: report.retry, outcome });
}

export async function restorePrefix(
  context: Context,
  dest: string,
  options: PrefixOptions,
  timeoutMs: number,
): Promise<void> {
  const { output } = context;
  const request = requestOf(options);
  const { from, to, plan, hex } = request;
  const startedAt = performance.now();
  const database = await context.database(timeoutMs);
  using sorter = new RecordSorter();
  const guard = new QueueGuard(database, 'restore');
  const partitions = new RestoredPartitions(database, request);
  const includes = (queue: Uint8Array): boolean =>
    !options.skipQueues && (options.queues || namesQueue(to, queue));
  const needsChoice = (request.overwrite || request.deleteExtra) && !options.queues && !options.skipQueues;
  const undecided = new Map<string, Uint8Array>();
  const noteQueueOf = (key: Uint8Array, mayChange: boolean): void => {
    const queue = queuePrefixOf(key);
    if (queue === undefined) return;
    if (includes(queue)) {
      if (mayChange) guard.add(queue);
    } else if (needsChoice) undecided.set(binaryText(queue), queue);
  };
  const savedIds = receiptsOf(from);
  const liveIds = receiptsOf(to);
  const summary = new ReceiptSummary(from);
  using receipts = new RecordSorter();
  const moved = (records: SavedRecord[], isId: boolean): SavedRecord[] =>
    equalBytes(from, to) ? records : records.map((record) => renamed(record, request, isId));
  const take = async (records: readonly SavedRecord[]): Promise<void> => {
    for (const { key, value, expiresAt } of records)
      if (expiresAt === 0 || expiresAt > Date.now()) summary.add(key, value);
    const { ids = [], keys = [] } = Object.groupBy(records, ({ key }) =>
      savedIds !== undefined && startsWithBytes(key, savedIds)
        ? 'ids'
        : startsWithBytes(key, from)
          ? 'keys'
          : 'others',
    );
    for (const { key, value } of keys) checkPartsWithin(from, key, value, hex);
    const targets = moved(keys, false);
    for (const { key } of targets) noteQueueOf(key, true);
    for (const [at, record] of targets.entries()) partitions.add(record, (keys[at] as SavedRecord).key);
    await Promise.all([receipts.add(moved(ids, true)), sorter.add(targets)]);
  };
  await untilSignal(async (signal) => {
    // Finds a missing permission before the backup is read, which can take long.
    await database.count({ prefix: to, limit: 1, signal });
    const source = await readSource(output, dest, options, {
      prefixes: withItsReceipts(from, RECEIPT_PREFIX),
      take,
      signal,
      liveId: database.clusterId,
      historyAdvice: historyAdvice(dest, options),
      check: async ({ prefixPlacements = [] }) => {
        if (options.skipPlacement || prefixPlacements.length === 0) return;
        checkPrefixPlacement(await database.admin.config(undefined, { signal }), prefixPlacements, from, to);
      },
    });
    const { backupId } = source;
    if (sorter.count === 0) {
      throw new CommandFailure(
        `backup ${backupId} has no key with the prefix "${printable(from, hex)}", so nothing was changed: check the prefix. ${historyAdvice(dest, options)}`,
      );
    }
    // A queue that was empty in the backup has only records in the cluster.
    if (needsChoice || (request.deleteExtra && (options.queues || binaryText(to).includes('queue/{'))))
      for await (const { keyBytes } of database.keys({ prefix: to, signal }))
        noteQueueOf(keyBytes, request.deleteExtra);
    if (undecided.size > 0) throw choiceNeeded([...undecided.values()], hex);
    await partitions.check(output);
    const resets = options.resetRequestIds;
    if (!options.keepRequestIds && !resets) {
      const replaces = request.overwrite || request.deleteExtra;
      const copy = { from, to, cluster: source.clusterId, requests: summary.digests, replaces };
      await checkReceipts(database, { ...copy, advice: RECEIPT_ADVICE }, signal);
    }
    // A relative time, or the latest backup, would select a later state in the next run.
    const again = `run the command again with --id ${backupId}${options.at === undefined ? '' : ' in place of --at'}`;
    const report = new PrefixReport(output, request, sorter.count + receipts.count);
    if (from.length + to.length === 0)
      await continueVersions(database, sourceClusterOf(source), WITHOUT_VERSIONS, { plan, signal });
    if (!plan) await guard.begin(signal);
    for (const queue of guard.queues) await report.addQueue(queue);
    let isComplete = false;
    const add: PrefixReport['add'] = (outcome, key) => report.add(outcome, key);
    try {
      if (liveIds !== undefined)
        await restoreReceipts(database, receipts.sorted(), liveIds, resets, { plan, signal, report: add });
      if (!plan) await partitions.begin();
      await reconcile(
        database,
        sorter.sorted(),
        {
          ...request,
          prefix: to,
          except: liveIds,
          includes,
          guard,
          signal,
          report: add,
        },
        partitions,
      );
      if (!plan) await partitions.finish(output);
      if (!plan && report.counts.conflicts === 0) await guard.end();
      isComplete = report.counts.conflicts === 0;
    } catch (error) {
      throw plan || error instanceof WorkersFound || error instanceof IncompletePartitions
        ? error
        : unfinished(error, changedKeys(report), again);
    } finally {
      await report.finish(backupId, isComplete, performance.now() - startedAt);
    }
    if (
      isComplete &&
      changedKeys(report) + report.counts.queueRecords === 0 &&
      !partitions.keepsAny &&
      !output.json
    ) {
      await output.flush();
      const why =
        report.counts.existing > 0
          ? 'no key of this state is missing. To reset the values of existing keys, add --overwrite'
          : 'there is nothing to restore from this state';
      output.note(`note: ${why}. ${historyAdvice(dest, options)}`);
    }
    if (isComplete) return;
    throw new CommandFailure(
      `skipped ${plural(report.counts.conflicts, 'key')} that other clients changed during the restore. All other keys are done. Check the listed keys, or stop their writers and ${again}`,
      ExitCode.refused,
      'FLOTILLA_CONFLICT',
    );
  });
}
